//! Gives each path and host to the API that serves it. Gravitee keeps only drafts apart, so a deployed version can overlap another API.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_migration_item::{Body, Deployed};
use tidegate_model::{
    Api,
    validate::{ListenerClaim, listener_claims},
};

use crate::output::{Finding, Output, Severity};

/// Claims by their host and path.
#[derive(Default)]
struct Claims(BTreeMap<String, ListenerClaim>);

impl Claims {
    /// Adds the claims of a definition, unless one overlaps that of another API, which it then returns.
    fn add(&mut self, document: &Value) -> Option<ListenerClaim> {
        let claims = listener_claims(&Api::from_canonical(document).ok()?);
        for claim in &claims {
            let text = claim.to_string();
            let above = text
                .match_indices('/')
                .filter_map(|(at, _)| self.0.get(&text[..=at]));
            let below = self.0.range(text.clone()..).next().map(|(_, other)| other);
            if let Some(other) = above.chain(below).find(|other| other.conflicts_with(claim)) {
                return Some(other.clone());
            }
        }
        self.0
            .extend(claims.into_iter().map(|claim| (claim.to_string(), claim)));
        None
    }
}

/// Reports overlapping APIs, and keeps a stopped one from taking the listener of one that runs.
pub(super) fn resolve(out: &mut Output) {
    let mut items = Vec::from_iter(&mut out.items);
    items.sort_by_key(|item| match &item.body {
        Body::Api(body) => (
            !body.exposure.is_started,
            matches!(body.deployed, Deployed::Earlier(_)),
        ),
        _ => (true, true),
    });
    let mut claims = Claims::default();
    for item in items {
        let Body::Api(body) = &mut item.body else {
            continue;
        };
        let Some(other) = claims.add(body.running_version()) else {
            continue;
        };
        let (severity, consequence) = if body.exposure.is_started {
            (
                Severity::NeedsWork,
                "only one of them can run here: deploy both in Gravitee, and run again",
            )
        } else if claims.add(&body.draft.0).is_none() {
            body.deployed = Deployed::Nothing;
            (
                Severity::Differs,
                "only the draft of this stopped API moves",
            )
        } else {
            item.body = Body::Unmappable;
            (
                Severity::NeedsWork,
                "this stopped API does not move: deploy the other in Gravitee, and run again",
            )
        };
        let message = format!("the API {:?} has {other}, so {consequence}", other.api_name);
        out.findings.push(Finding::new(
            &item.key,
            severity,
            "listener-taken",
            "listeners",
            message,
        ));
    }
}
