//! Decides which matches count for a request.

use super::{
    consent::{protects, shares_with},
    matcher::{Comparison, MatchInput},
    route::{Candidate, CompiledRule, RuleApi},
};
use crate::compile::CompiledSnapshot;

/// One search for the match of a request.
#[derive(Clone, Copy)]
pub(super) struct Search<'a> {
    pub(super) input: &'a MatchInput<'a>,
    pub(super) apis: &'a CompiledSnapshot,
    /// The match that the standard selects, in a search for a protected rule that the request would bypass through it.
    pub(super) selected: Option<&'a Candidate>,
    /// Whether a reserved match leaves the request to `selected`.
    pub(super) is_exempt_from: &'a dyn Fn(&Candidate) -> bool,
    /// The namespaces from which the request is reserved. Only their bound rules count.
    pub(super) skipped: &'a [&'a str],
}

impl Search<'_> {
    pub(super) fn accepts(&self, candidate: &Candidate) -> bool {
        let is_reserved = candidate.rule.route.is_reserved;
        if self.skips(candidate) || (is_reserved && !self.is_held_back_by(candidate)) {
            return false;
        }
        let comparison = match self.selected {
            None => Comparison::Standard,
            // Matches that exclude each other, such as `/a` and `/A`, are meant to differ. They need no consent, so neither may
            // block the other.
            Some(selected)
                if self.is_other_api(candidate, selected)
                    && !candidate.matcher.excludes(&selected.matcher, self.input) =>
            {
                Comparison::Lenient
            }
            Some(_) => Comparison::Strict,
        };
        candidate.matcher.accepts(self.input, comparison)
            && !(is_reserved && (self.is_exempt_from)(candidate))
    }

    fn skips(&self, candidate: &Candidate) -> bool {
        self.skipped.contains(&&*candidate.rule.route.namespace)
            && !matches!(candidate.rule.api, RuleApi::Named(_))
    }

    /// The rule of a deleted route is never selected. It only keeps its requests from other namespaces.
    fn is_held_back_by(&self, reserved: &Candidate) -> bool {
        self.selected.is_some_and(|it| {
            let namespace = &it.rule.route.namespace;
            protects(&reserved.rule, self.apis)
                && !shares_with(&reserved.rule, namespace, self.apis)
        })
    }

    pub(super) fn is_other_api(&self, candidate: &Candidate, selected: &Candidate) -> bool {
        candidate.rule.api != selected.rule.api
            && (protects(&candidate.rule, self.apis) || self.fails_closed(&candidate.rule))
    }

    /// Whether `rule` lacks its API, and the selected rule is a keyless one of the same namespace, which may have the same backend.
    pub(super) fn fails_closed(&self, rule: &CompiledRule) -> bool {
        rule.api != RuleApi::Keyless
            && self.selected.is_some_and(|it| {
                it.rule.api == RuleApi::Keyless && it.rule.route.namespace == rule.route.namespace
            })
            && !protects(rule, self.apis)
    }
}
