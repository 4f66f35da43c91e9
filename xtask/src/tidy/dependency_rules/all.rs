//! The rules of all areas.

use super::{Rule, admin, control_plane, edge, shared, tools};

/// Returns the rule of the crate `name`.
pub(crate) fn find(name: &str) -> Option<&'static Rule> {
    let areas = [
        shared::RULES,
        control_plane::RULES,
        admin::RULES,
        edge::RULES,
        tools::RULES,
    ];
    areas.into_iter().flatten().find(|rule| rule.name == name)
}
