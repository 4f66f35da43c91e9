//! Finds the guards whose condition tests an attribute of a token that nothing in the API has set by then.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;
use tidegate_expression::AffirmedTest;
use tidegate_model::{
    Notice, NoticeCode, NoticeSeverity,
    api::{Api, ApiKind, FlowMode, PlanStatus},
};
use tidegate_policy::{Phase, Placement, PolicyKind as _, Protection};

use super::{comparisons::conditions, steps::PlacedStep};
use crate::{
    access::{generate_jwt::GENERATED, jwt, oauth2, openid_userinfo::OpenidUserinfo},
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
    let mut setters: HashMap<String, Vec<usize>> = HashMap::new();
    for (index, placed) in steps
        .iter()
        .enumerate()
        .filter(|_| api.kind != ApiKind::Native)
    {
        for (source, path) in conditions(placed) {
            let tests = AffirmedTest::of_condition(source);
            let names: BTreeSet<&str> = tests
                .iter()
                .flat_map(AffirmedTest::attributes)
                .map(|name| name.trim_start_matches("gravitee.attribute."))
                .filter(|name| is_of_token(name))
                .collect();
            if names.is_empty() || !is_guard(placed.step) {
                continue;
            }
            let is_of_flow = !path.starts_with(placed.path.as_str());
            let missing = names.into_iter().find(|name| {
                let positions = setters
                    .entry((*name).to_owned())
                    .or_insert_with(|| setting_steps(steps, name));
                let is_set = positions
                    .iter()
                    .any(|setter| may_precede(steps, *setter, index, is_of_flow));
                !is_set && !is_set_by_plan(api, name)
            });
            notices.extend(missing.map(|name| notice(name, path)));
        }
    }
    notices
}

fn known(name: &str) -> Option<TokenAttribute> {
    ATTRIBUTES.into_iter().find(|(own, ..)| *own == name)
}

/// Returns whether a name is that of an attribute of the client's token, or looks like one.
fn is_of_token(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    let has_prefix = ["jwt", "oauth", "openid"]
        .iter()
        .any(|prefix| lower.starts_with(*prefix));
    has_prefix && name != GENERATED.as_str()
}

fn is_set_by_plan(api: &Api, name: &str) -> bool {
    let plans = api
        .plans
        .iter()
        .filter(|plan| plan.status != PlanStatus::Closed);
    plans
        .filter_map(|plan| plan.security.as_ref())
        .any(|security| {
            let configuration = normalized(&security.configuration).unwrap_or_default();
            sets(security.kind.as_str(), &configuration, name)
        })
}

/// Returns the positions of the steps that may set an attribute.
fn setting_steps(steps: &[PlacedStep<'_>], name: &str) -> Vec<usize> {
    (0..steps.len())
        .filter(|index| may_set(&steps[*index], name))
        .collect()
}

fn may_set(placed: &PlacedStep<'_>, name: &str) -> bool {
    // A shared policy group can get any step.
    let Some(policy) =
        find(&placed.step.policy).filter(|_| placed.step.shared_policy_group().is_none())
    else {
        return true;
    };
    let configuration = normalized(&placed.step.configuration).unwrap_or_default();
    sets(policy.name(), &configuration, name)
        || (policy.declaration().protection == Protection::Custom
            && (may_name(&configuration.to_string(), name)
                || policy
                    .check(&configuration, &Placement::default())
                    .computes_attribute_name))
}

/// Returns `false` if the step at `setter` cannot run before the condition of the step at `guard`, or that of its flow.
fn may_precede(steps: &[PlacedStep<'_>], setter: usize, guard: usize, is_of_flow: bool) -> bool {
    let flow_of = |index: usize| steps[index].flow.as_ref().map(|(_, path)| path.as_str());
    if steps[guard].phase != Phase::Request {
        true
    } else if flow_of(setter) == flow_of(guard) {
        setter < guard && !is_of_flow
    } else {
        setter < guard || steps[guard].mode != FlowMode::Default
    }
}

fn sets(kind: &str, configuration: &Value, name: &str) -> bool {
    known(name).is_some_and(|(_, kinds, option)| {
        kinds.contains(&kind)
            && option.is_none_or(|field| {
                !matches!(configuration[field], Value::Null | Value::Bool(false))
            })
    })
}

/// Returns whether a configuration has the name, other than as the beginning of a longer one.
fn may_name(text: &str, name: &str) -> bool {
    text.split(name).skip(1).any(|rest| !rest.starts_with('.'))
}

fn notice(name: &str, path: String) -> Notice {
    if name == UNVERIFIED_TOKEN {
        let message =
            "only a plan's `selectionRule` sees the attribute `jwt`, so this test is never true";
        return Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(
            "Read `#context.attributes['jwt.claims']`, with `extractClaims: true` in the `jwt` plan or step.",
        );
    }
    let message = format!(
        "no plan or step of the API sets the attribute `{name}` before this condition, so the test is never true"
    );
    let advice = match known(name) {
        Some((_, kinds, option)) => {
            let setting = option.map(|field| format!(" with `{field}: true`"));
            format!(
                "Use a `{}` plan or step{}, and put such a step before the condition.",
                kinds.join("` or `"),
                setting.unwrap_or_default()
            )
        }
        None => "Read a claim as `#context.attributes['jwt.claims']['role']`, the client as `oauth.client_id`, and an introspection as `oauth.payload`.".to_owned(),
    };
    let remedy = format!(
        "{advice} If the organisation's flows set the attribute, give the value a default, as in `(VALUE ?: '') == 'a'`."
    );
    Notice::new(NoticeCode::NeverMatches, path, message)
        .with_remedy(remedy)
        .with_severity(NoticeSeverity::ErrorInV2)
}
