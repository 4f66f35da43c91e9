//! Derives the session key of an environment.
//!
//! It comes from the property key, which no backup or log holds, and which an edge's cache holds encrypted.

use tidegate_model::ConfigSnapshot;
use tidegate_policy::SessionKey;

/// Returns `None` if the edge lacks the secret that the view asks for.
pub(super) fn session_key(snapshot: &ConfigSnapshot) -> Option<SessionKey> {
    let rotated = &snapshot.shared.rotated_keys;
    let of = |generation: u32| {
        let first = std::iter::once(snapshot.shared.property_key.expose());
        let key = first
            .chain(rotated.property_keys.expose())
            .nth(generation.try_into().ok()?)?;
        (!key.is_empty()).then(|| blake3::derive_key("tidegate 2026 key of sessions", key))
    };
    Some(SessionKey::rotating(
        of(rotated.active)?,
        rotated.accepted.and_then(of),
    ))
}
