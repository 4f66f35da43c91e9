//! The requests that a reserved match leaves to an earlier rule.

use tidegate_model::gateway::{Exemption, Match, RouteCors, RouteObject, Rule, host_keys};

use super::matcher::{Comparison, MatchInput, Matcher};

/// Each with its compiled earlier match.
#[derive(Clone, Debug)]
pub(super) struct Exemptions(Box<[(Exemption, Matcher)]>);

impl Exemptions {
    /// Returns those of one match on one Gateway. An earlier match that does not compile has no requests.
    pub(super) fn compile(object: &RouteObject, gateway: &str, reserved: &Match) -> Self {
        let all = object.exemptions.iter();
        let own = all.filter(|it| it.gateway == gateway && it.reserved == *reserved);
        let compiled = own.filter_map(|it| {
            // The earlier rule may also respond to preflight requests.
            let rule = Rule {
                cors: Some(RouteCors::default()),
                ..Rule::default()
            };
            Some((it.clone(), Matcher::compile(&it.earlier, &rule).ok()?))
        });
        Self(compiled.collect())
    }

    /// Whether a rule of `namespace` may have the request.
    pub(super) fn allow(&self, input: &MatchInput<'_>, namespace: &str) -> bool {
        self.0.iter().any(|(spec, earlier)| {
            spec.namespace.as_deref().is_none_or(|it| it == namespace)
                && host_keys(input.host).any(|key| key == spec.host)
                && earlier.accepts(input, Comparison::Standard)
        })
    }
}
