//! Finds the clients that each plan loses and gains.

use tidegate_model::api::SecurityKind;

use super::served::{ServedPlan, ServedPlans};
use crate::{
    change::ClosedPlan,
    finding::{
        Finding,
        FindingKind::{AccessOpens, SubscribersLockedOut},
    },
};

pub(crate) fn compare(
    before: &ServedPlans<'_>,
    after: &ServedPlans<'_>,
    closed: &[ClosedPlan],
) -> Vec<Finding> {
    let mut found = Vec::new();
    for old in before
        .0
        .iter()
        .filter(|old| !old.is_shadowed && !after.replaces(old))
    {
        if let Some(new) = after.find(old) {
            found.extend(losses(old, new, after));
        } else {
            let closes = closed.iter().any(|one| one.id == old.plan.id);
            let ends = old.finding(
                SubscribersLockedOut,
                if closes {
                    "closes"
                } else {
                    "is no longer served"
                },
            );
            found.push(ends.breaking(true).certain(true).irreversible(closes));
        }
    }
    let needed_approval = !before.0.is_empty()
        && before
            .0
            .iter()
            .all(|old| old.plan.needs_approval && !old.is_keyless());
    for new in &after.0 {
        match before.find(new) {
            Some(old) if new.is_keyless() && !old.is_keyless() => {
                let what = "becomes keyless, so any client can call the API without credentials";
                found.push(new.finding(AccessOpens, what).breaking(true));
            }
            _ if new.is_shadowed || before.replaces(new) => {}
            Some(old) => found.extend(gains(old, new)),
            None if new.is_keyless() => {
                let what = format!(
                    "is keyless, and opens {} to clients without credentials",
                    new.reach()
                );
                found.push(new.finding(AccessOpens, &what).breaking(true));
            }
            None if needed_approval && !new.plan.needs_approval => {
                let what = "is the first to accept subscriptions without approval";
                found.push(new.finding(AccessOpens, what).breaking(true));
            }
            None => found.push(new.finding(AccessOpens, "starts to serve its subscribers")),
        }
    }
    found
}

fn losses(old: &ServedPlan<'_>, new: &ServedPlan<'_>, after: &ServedPlans<'_>) -> Vec<Finding> {
    let loss = |what: &str| old.finding(SubscribersLockedOut, what).breaking(true);
    let mut found = Vec::new();
    if old.security == new.security {
        if !old.settings.covers(&new.settings) {
            let fields = old.settings.differences(&new.settings);
            found.push(loss(&format!(
                "may reject credentials that it accepts now, after a change of {fields}"
            )));
        }
    } else if !new.is_keyless() {
        let what = format!(
            "changes from {} to {}, so its clients need other credentials",
            security(old),
            security(new)
        );
        return vec![loss(&what).certain(true)];
    } else if old.security.is_none() || !after.interceptors(new).is_empty() {
        found.push(loss("no longer recognises its subscribers"));
    }
    if !new.covers_paths(old) {
        found.push(loss(&format!("now serves only {}", new.reach())));
    }
    if !new.covers_rule(old) {
        found.push(loss(
            "has a new selection rule, which its clients may not meet",
        ));
    }
    if !new.covers_edges(old) {
        found.push(if !new.tags.required().is_subset(old.tags.required()) {
            loss("leaves edges that lack one of its tags")
        } else if has_more_tags(new, old) {
            loss("leaves edges that exclude its new tags").breaking(false)
        } else {
            loss("leaves edges that select none of its tags")
        });
    }
    found
}

fn gains(old: &ServedPlan<'_>, new: &ServedPlan<'_>) -> Vec<Finding> {
    let gain = |what: &str| new.finding(AccessOpens, what);
    let mut found = Vec::new();
    if old.security != new.security {
        found.push(gain(&format!(
            "starts to serve {} subscribers",
            security(new)
        )));
    } else if !new.settings.covers(&old.settings) {
        let fields = old.settings.differences(&new.settings);
        let what =
            format!("may accept credentials that it rejects now, after a change of {fields}");
        // Keys and certificates belong to subscriptions, but the plan decides whose tokens are trusted.
        found.push(gain(&what).breaking(new.takes_tokens()));
    }
    if !old.covers_paths(new) {
        let what = format!("serves {} instead of {}", new.reach(), old.reach());
        found.push(gain(&what).breaking(true));
    }
    if !old.covers_rule(new) {
        found.push(gain("may accept requests that its selection rule excludes now").breaking(true));
    }
    if !old.covers_edges(new) {
        found.push(if has_more_tags(old, new) {
            gain("reaches edges that exclude its former tags")
        } else {
            gain("reaches more edges").breaking(new.is_keyless())
        });
    }
    if old.plan.needs_approval && !new.plan.needs_approval && !old.is_keyless() {
        found.push(gain("accepts new subscriptions without approval").breaking(true));
    }
    found
}

fn has_more_tags(plan: &ServedPlan<'_>, other: &ServedPlan<'_>) -> bool {
    !other.tags.is_empty() && plan.tags.is_superset(&other.tags) && plan.tags.required().is_empty()
}

fn security(plan: &ServedPlan<'_>) -> &'static str {
    plan.security.map_or("push", SecurityKind::as_str)
}
