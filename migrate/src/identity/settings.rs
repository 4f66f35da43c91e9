//! Translates the environment's rules for publishers, and reports the login providers.

use std::collections::BTreeSet;

use tidegate_migration_item::{Body, EnvironmentBody, Item, ItemKey, ItemKind};

use super::{Sso, groups::Groups};
use crate::{output::Output, source::Installation};

/// Adds an item if the environment has any rule, and returns its key.
pub(super) fn translate(
    source: &Installation,
    groups: &Groups,
    out: &mut Output,
) -> Option<ItemKey> {
    let key = ItemKey::new(ItemKind::Environment, &source.environment_id);
    let mut needs = Vec::new();
    let mut body = EnvironmentBody {
        requires_review: source.requires_review,
        ..EnvironmentBody::default()
    };
    for tag in &source.tags {
        for id in &tag.restricted_groups {
            let allowed = body.restricted_tags.entry(tag.id.clone()).or_default();
            if let Some(found) = groups.by_id.get(id) {
                allowed.insert(found.group.name.clone());
                needs.extend(found.group.key.clone());
            } else {
                let message = format!(
                    "group {id} was not read from this environment, so its members cannot use the sharding tag {:?}",
                    tag.name
                );
                out.differs(&key, "unknown-tag-group", "restrictedTags", message);
            }
        }
    }
    if body == EnvironmentBody::default() {
        return None;
    }
    out.items.push(Item {
        needs,
        body: Body::Environment(body),
        ..Item::unmappable(key.clone())
    });
    Some(key)
}

pub(super) fn report(source: &Installation, sso: Option<&Sso>, out: &mut Output) {
    let id = source
        .organization
        .as_ref()
        .map(|organization| organization.id.as_str());
    let key = ItemKey::new(ItemKind::Organization, id.unwrap_or_default());
    for provider in &source.identity_providers {
        let id = &provider.id;
        let message = format!(
            "the login provider {id:?} and its mappings do not move; configure `oidc` on the nodes"
        );
        out.differs(&key, "login-provider", "identities", message);
        if provider.replaces_groups || provider.replaces_roles {
            let message = format!(
                "the memberships that {id:?} has mapped end at each user's first login here, unless `oidc.mappings` gives them; add those first"
            );
            out.differs(&key, "mapped-memberships", "identities", message);
        }
    }
    let sources: BTreeSet<_> = source.users.iter().map(|user| &user.source).collect();
    if let Some(sso) = sso.filter(|sso| !sources.contains(&sso.source)) {
        let message = format!(
            "no user logs in through {:?}; set --sso-source to one of {sources:?}",
            sso.source
        );
        out.needs_work(&key, "unknown-sso-source", "identities", message);
    }
}
