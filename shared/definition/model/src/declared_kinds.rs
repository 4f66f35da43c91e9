//! The kinds of manifest that a [`PlainKind`] validates.

use serde_json::Value;

use crate::{
    Kind, Violation,
    document::{Manifest, PlainKind},
    gateway::check_resource_name,
};

/// The kinds whose manifests are validated like those of plain kinds, but describe something that is stored in another
/// form.
pub const DECLARED_KINDS: [&PlainKind; 3] = [
    &crate::access::USER_MANIFEST,
    &crate::access::MEMBERS,
    &crate::media::MEDIA_MANIFEST,
];

const STORED_KINDS: [&PlainKind; 14] = [
    &crate::access::ENVIRONMENT,
    &crate::access::GROUP,
    &crate::access::ROLE,
    &crate::alert::ALERT,
    &crate::category::CATEGORY,
    &crate::certificate::CERTIFICATE,
    &crate::dashboard::DASHBOARD,
    &crate::gateway::GATEWAY,
    &crate::gateway::ROUTE,
    &crate::notifier::NOTIFIER,
    &crate::page::PAGE,
    &crate::portal::PORTAL,
    &crate::ruleset::RULESET,
    &crate::ruleset::RULESET_FUNCTION,
];

/// Returns the validation of the manifests with this `kind`.
#[must_use]
pub fn plain_kind(manifest_kind: &str) -> Option<&'static PlainKind> {
    let mut kinds = STORED_KINDS.into_iter().chain(DECLARED_KINDS);
    kinds.find(|kind| kind.manifest_kind() == manifest_kind)
}

/// Returns what can be found wrong with a manifest without a cluster; `None` if [`plain_kind`] does not know its kind.
#[must_use]
pub fn manifest_violations(manifest: &Manifest) -> Option<Vec<Violation>> {
    let kind = plain_kind(&manifest.kind)?;
    Some(match kind.read(manifest) {
        Ok(read) if matches!(kind.kind, Kind::Gateway | Kind::Route) => {
            let tag = read.canonical.get("tag").and_then(Value::as_str);
            Vec::from_iter(tag.and_then(|tag| check_resource_name(tag, &read.name).err()))
        }
        read => read.err().unwrap_or_default(),
    })
}
