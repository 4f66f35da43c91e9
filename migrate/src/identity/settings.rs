//! Reports the organisation's rules of access that do not move.

use std::collections::BTreeSet;

use tidegate_migration_item::{ItemKey, ItemKind};
use tidegate_model::{lenient::Lenient as _, lenient_structs};

use super::Sso;
use crate::{output::Output, source::Installation};

lenient_structs! {
    struct Provider<'d> {
        id: Option<&'d str> = "id",
        is_enabled: bool = "enabled",
        maps_every_login: bool = "sync",
    }
}

pub(super) fn report(source: &Installation, sso: Option<&Sso>, out: &mut Output) {
    let id = source
        .organization
        .as_ref()
        .map(|organization| organization.id.as_str());
    let key = ItemKey::new(ItemKind::Organization, id.unwrap_or_default());
    if !source.apis.is_empty() {
        let message = "the primary owner of an API may decide its reviews here; if you turn reviews on, list the environment's `reviewers`";
        out.differs(&key, "owner-may-review", "roles", message);
    }
    for tag in source
        .tags
        .iter()
        .filter(|tag| !tag.restricted_groups.is_empty())
    {
        let message = format!(
            "the sharding tag {:?} is not restricted to groups here; confine the other publishers with the `tags` of a role",
            tag.name
        );
        out.needs_work(&key, "restricted-tag", "tags", message);
    }
    let providers = source
        .identity_providers
        .iter()
        .map(|entry| Provider::of(&entry.0));
    for provider in providers.filter(|provider| provider.is_enabled) {
        let id = provider.id.unwrap_or_default();
        let message = format!(
            "the login provider {id:?} and its mappings do not move; configure `oidc` on the nodes"
        );
        out.differs(&key, "login-provider", "identities", message);
        if provider.maps_every_login {
            let message = format!(
                "the memberships that {id:?} has mapped no longer end when a user's claims change; add `oidc.mappings`, and remove those memberships"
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
