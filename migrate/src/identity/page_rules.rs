//! Finds the groups and roles that the rules of pages name.

use std::collections::BTreeSet;

use tidegate_model::{
    lenient::{Items, Lenient as _},
    lenient_structs,
};

use crate::source::Installation;

lenient_structs! {
    struct Export<'d> {
        pages: Items<'d, Page<'d>> = "pages",
    }

    struct Page<'d> {
        rules: Items<'d, AccessRule<'d>> = "accessControls",
        excludes: bool = "excludedAccessControls",
    }

    struct AccessRule<'d> {
        reference: Option<&'d str> = "referenceId",
    }
}

/// Returns the IDs in the rules of all pages.
pub(super) fn references(source: &Installation) -> BTreeSet<&str> {
    ids(source, |_| true)
}

/// Returns the IDs that any page excludes.
pub(super) fn excluded(source: &Installation) -> BTreeSet<&str> {
    ids(source, |page| page.excludes)
}

fn ids(source: &Installation, is_wanted: fn(&Page<'_>) -> bool) -> BTreeSet<&str> {
    let listed = source.apis.iter().flat_map(|api| &api.pages).map(Page::of);
    let exports = source.apis.iter().filter_map(|api| api.export.as_ref());
    exports
        .flat_map(|export| Export::of(&export.0).pages.iter())
        .chain(listed)
        .filter(is_wanted)
        .flat_map(|page| page.rules.iter())
        .filter_map(|rule| rule.reference)
        .collect()
}
