//! The table of kinds, and how a word on the command line selects one.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

use super::Kind;
use crate::commands::{
    alerts, apis, applications, assets, categories, certificates, dashboards, documentation, edges,
    environments, notifiers, plans, portal, roles, routes, score, subscriptions, tokens,
    user_groups, users,
};

/// Every kind, in the order of `--help`.
pub(crate) const KINDS: &[&Kind] = &[
    &apis::KIND,
    &plans::KIND,
    &applications::KIND,
    &subscriptions::KIND,
    &edges::KIND,
    &tokens::KIND,
    &assets::SHARED_POLICY_GROUP,
    &assets::DICTIONARY,
    &assets::ORGANIZATION,
    &certificates::KIND,
    &routes::GATEWAY_KIND,
    &routes::ROUTE_KIND,
    &notifiers::KIND,
    &alerts::KIND,
    &dashboards::KIND,
    &categories::KIND,
    &documentation::KIND,
    &score::RULESET_KIND,
    &score::FUNCTION_KIND,
    &portal::KIND,
    &environments::KIND,
    &users::KIND,
    &user_groups::KIND,
    &roles::KIND,
];

/// Returns the kind with this name or alias, ignoring case.
pub(crate) fn find(word: &str) -> Option<&'static Kind> {
    let mut kinds = KINDS.iter().copied();
    kinds.find(|kind| possible_value(kind).matches(word, true))
}

/// Returns the parser of an argument that takes the kinds which `accepts` selects.
pub(crate) fn parser(accepts: fn(&Kind) -> bool) -> impl TypedValueParser<Value = &'static Kind> {
    let kinds = KINDS.iter().copied().filter(|kind| accepts(kind));
    PossibleValuesParser::new(kinds.map(possible_value))
        .try_map(|word| find(&word).ok_or("unknown kind"))
}

fn possible_value(kind: &Kind) -> PossibleValue {
    PossibleValue::new(kind.name).aliases(kind.aliases)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_and_alias_selects_its_own_kind() {
        for kind in KINDS {
            for word in kind.aliases.iter().chain([&kind.name]) {
                assert_eq!(find(word).unwrap().name, kind.name, "{word}");
            }
        }
    }
}
