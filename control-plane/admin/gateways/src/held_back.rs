//! Finds the rules that protected rules and reservations hold back, for their status.

use std::collections::BTreeSet;

use tidegate_model::gateway::{Overlap, Rule, overlaps};

use crate::binding::{BoundRoute, LAST};

/// Returns the rules of `own` that may win requests which `other` keeps.
pub(crate) fn preceding(own: BoundRoute<'_>, other: BoundRoute<'_>) -> Vec<Overlap> {
    let mut found = overlaps(&own.object.route, &other.object.route);
    found.retain(|it| it.precedes);
    if found.is_empty() || !other.object.reserved {
        return found;
    }
    // A reservation keeps nothing from a rule with precedence that is bound, or is plain and earlier.
    let (other_parts, mut held_back) = (other.parts(), BTreeSet::new());
    for (number, ours) in own.parts() {
        for (other_number, theirs) in other_parts.iter().filter(|it| it.0 != LAST) {
            for overlap in overlaps(&ours.route, &theirs.route)
                .into_iter()
                .filter(|it| it.precedes)
            {
                let rule = &ours.route.rules[overlap.rule];
                let reserved = (&theirs.route, &theirs.route.rules[overlap.protected_rule]);
                let is_exempt = match rule.api {
                    Some(_) => own.object.api_of(rule).is_some(),
                    None => {
                        number
                            < other
                                .binding
                                .since(*other_number, reserved, (&ours.route, rule))
                    }
                };
                if !is_exempt && !is_wider(rule, reserved.1) {
                    held_back.insert((
                        ours.positions[overlap.rule],
                        theirs.positions[overlap.protected_rule],
                    ));
                }
            }
        }
    }
    found.retain(|it| held_back.contains(&(it.rule, it.protected_rule)));
    found
}

/// Whether `rule` can precede `reserved` only by its host. Every catch-all does so after its listener has been narrowed, because a
/// reservation keeps the wider host.
fn is_wider(rule: &Rule, reserved: &Rule) -> bool {
    rule.effective_matches().iter().all(|one| {
        let mut intersecting = reserved.matches.iter().filter(|it| it.may_intersect(one));
        intersecting.all(|it| one.precedence() < it.precedence())
    })
}
