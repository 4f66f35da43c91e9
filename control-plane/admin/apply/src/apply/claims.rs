//! The hosts and paths that the documents of one request listen on.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_control_admin_core::claims::{ancestors, listener_fields, text};
use tidegate_model::validate::{ListenerClaim, check_api, listener_claims};

/// Returns the claims of a definition in their stored form.
pub(super) fn claims_of(document: &Value) -> Vec<String> {
    let api = check_api(&listener_fields(document), &[]).api;
    let claims = api.as_ref().map(listener_claims).unwrap_or_default();
    claims.iter().map(text).collect()
}

/// Claims by their stored form.
#[derive(Default)]
pub(super) struct Claims(BTreeMap<String, ListenerClaim>);

impl Claims {
    pub(super) fn add(&mut self, claims: &[ListenerClaim]) {
        self.0
            .extend(claims.iter().map(|claim| (text(claim), claim.clone())));
    }

    pub(super) fn all(&self) -> Vec<ListenerClaim> {
        self.0.values().cloned().collect()
    }

    /// Returns those above each claim of a definition, and the first at or below it.
    pub(super) fn competing_with(&self, document: &Value) -> Vec<ListenerClaim> {
        let mut found = Vec::new();
        for own in claims_of(document) {
            found.extend(
                ancestors(&own)
                    .filter_map(|above| self.0.get(above))
                    .cloned(),
            );
            if let Some((next, claim)) = self.0.range(own.clone()..).next()
                && next.starts_with(&own)
            {
                found.push(claim.clone());
            }
        }
        found
    }
}
