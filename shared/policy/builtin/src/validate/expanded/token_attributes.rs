//! Finds the guards whose condition tests an attribute of a token that nothing in the API sets.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_expression::AffirmedTest;
use tidegate_model::{
    Notice, NoticeCode, NoticeSeverity,
    api::{Api, ApiKind, PlanStatus},
};
use tidegate_policy::{Placement, PolicyKind as _, Protection};

use super::{comparisons::conditions, steps::PlacedStep};
use crate::{
    access::{jwt, oauth2, openid_userinfo::OpenidUserinfo},
    configuration::normalized,
    registry::find,
    validate::flows::is_guard,
};

/// The token before its verification. Only selection rules see it, although Gravitee's steps do too.
const UNVERIFIED_TOKEN: &str = "jwt";

/// An attribute, the plans and policies that set it, and the option that they need for that.
type TokenAttribute = (&'static str, &'static [&'static str], Option<&'static str>);

const ATTRIBUTES: [TokenAttribute; 7] = [
    (UNVERIFIED_TOKEN, &[], None),
    ("jwt.claims", &[jwt::NAME], Some("extractClaims")),
    ("jwt.token", &[jwt::NAME], None),
    ("oauth.client_id", &[jwt::NAME, oauth2::NAME], None),
    (
        "oauth.access_token",
        &[oauth2::NAME, OpenidUserinfo::NAME],
        None,
    ),
    ("oauth.payload", &[oauth2::NAME], Some("extractPayload")),
    (
        "openid.userinfo.payload",
        &[OpenidUserinfo::NAME],
        Some("extractPayload"),
    ),
];

/// Checks the conditions of an API's guards and of their flows. In a Kafka API, a missing value makes a condition fail.
pub(super) fn check(api: &Api, steps: &[PlacedStep<'_>]) -> Vec<Notice> {
    let mut notices = Vec::new();
    let mut unset = None;
    for placed in steps.iter().filter(|_| api.kind != ApiKind::Native) {
        for (source, path) in conditions(placed) {
            let tests = AffirmedTest::of_condition(source);
            let names: BTreeSet<&str> = tests
                .iter()
                .flat_map(AffirmedTest::attributes)
                .map(|name| name.trim_start_matches("gravitee.attribute."))
                .collect();
            if names.is_empty() || !is_guard(placed.step) {
                continue;
            }
            let candidates = unset.get_or_insert_with(|| unset_attributes(api, steps));
            let missing = candidates.iter().find(|(name, ..)| names.contains(name));
            notices.extend(missing.map(|attribute| notice(attribute, path)));
        }
    }
    notices
}

fn unset_attributes(api: &Api, steps: &[PlacedStep<'_>]) -> Vec<TokenAttribute> {
    let mut unset = ATTRIBUTES.to_vec();
    let plans = api
        .plans
        .iter()
        .filter(|plan| plan.status != PlanStatus::Closed);
    for security in plans.filter_map(|plan| plan.security.as_ref()) {
        let configuration = normalized(&security.configuration).unwrap_or_default();
        unset.retain(|attribute| !sets(security.kind.as_str(), &configuration, attribute));
    }
    for placed in steps {
        // A shared policy group can get any step.
        let known =
            find(&placed.step.policy).filter(|_| placed.step.shared_policy_group().is_none());
        let Some(policy) = known else {
            return Vec::new();
        };
        let configuration = normalized(&placed.step.configuration).unwrap_or_default();
        unset.retain(|attribute| !sets(policy.name(), &configuration, attribute));
        if policy.declaration().protection == Protection::Custom {
            let report = policy.check(&configuration, &Placement::default());
            let text = configuration.to_string();
            unset.retain(|(name, ..)| !report.computes_attribute_name && !may_name(&text, name));
        }
    }
    unset
}

fn sets(kind: &str, configuration: &Value, (_, kinds, option): &TokenAttribute) -> bool {
    kinds.contains(&kind)
        && option
            .is_none_or(|name| !matches!(configuration[name], Value::Null | Value::Bool(false)))
}

/// Returns whether a configuration has the name, other than as the beginning of a longer one.
fn may_name(text: &str, name: &str) -> bool {
    text.split(name).skip(1).any(|rest| !rest.starts_with('.'))
}

fn notice((name, kinds, option): &TokenAttribute, path: String) -> Notice {
    if *name == UNVERIFIED_TOKEN {
        let message =
            "only a plan's `selectionRule` sees the attribute `jwt`, so this test is never true";
        return Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(
            "Read `#context.attributes['jwt.claims']`, with `extractClaims: true` in the `jwt` plan or step.",
        );
    }
    let message = format!(
        "no plan or step of the API sets the attribute `{name}`, so this test is never true"
    );
    let setting = option.map(|field| format!(" with `{field}: true`"));
    let remedy = format!(
        "Use a `{}` plan or step{}. If the organisation's flows set the attribute, give the value a default, as in `(VALUE ?: '') == 'a'`.",
        kinds.join("` or `"),
        setting.unwrap_or_default()
    );
    Notice::new(NoticeCode::NeverMatches, path, message)
        .with_remedy(remedy)
        .with_severity(NoticeSeverity::ErrorInV2)
}
