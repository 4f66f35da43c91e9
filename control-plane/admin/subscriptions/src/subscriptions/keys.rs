//! API key records and renewal. The keys themselves are never stored.

use tidegate_control_admin_core::{
    AdminError, DraftSummary,
    api_key::{self, hash},
    lookup, mint,
};
use tidegate_sasl::accounts::Accounts;
use tidegate_state::{EnvironmentId, KeyRecord, StateReader, SubscriptionId};
use tidegate_telemetry::clock::now_ms;

/// How long older keys still work after a renewal (as in Gravitee APIM 4.6).
pub(super) const GRACE_MS: u64 = 2 * 3600 * 1000;
/// Number of key characters shown as a hint.
const HINT_CHARS: usize = 4;
/// Allowed length of a custom key in characters.
pub(super) const CUSTOM_CHARS: std::ops::RangeInclusive<usize> = 8..=64;
/// Maximum number of keys that a description lists, and of the other keys of a subscription.
pub(super) const KEYS_MAX: usize = tidegate_model::limits::SUBSCRIPTION_KEYS;

/// Validates a custom key.
pub(super) fn check_custom(key: &str) -> Result<(), AdminError> {
    if CUSTOM_CHARS.contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Ok(());
    }
    Err(AdminError::field(
        "api_key",
        "8 to 64 visible ASCII characters",
    ))
}

/// Creates the record of `key` for a subscription to an API with this
/// summary. `seed` is the scoped idempotency key of the call.
///
/// For native APIs it includes the SCRAM credentials, which can be derived only while the key
/// itself is known.
pub(super) fn new_record(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    summary: &DraftSummary,
    key: &str,
    seed: &str,
) -> Result<KeyRecord, AdminError> {
    let environment = lookup::environment(state, environment)?.value;
    let pepper = api_key::pepper(state, &environment, key)?;
    let mut record = record(&pepper, key, seed, now_ms());
    let is_native = summary.kind.eq_ignore_ascii_case("native");
    if is_native {
        let accounts = Accounts::new(&environment.api_key_pepper).rotated(&pepper);
        let sealed = accounts.seal(key, &record.hash);
        record.scram = sealed.map_err(|error| AdminError::Internal(error.to_string()))?;
    }
    Ok(record)
}

fn record(pepper: &[u8], key: &str, seed: &str, now_ms: u64) -> KeyRecord {
    let hint = key.len().saturating_sub(HINT_CHARS);
    KeyRecord {
        id: mint::resource_id("api-key", seed),
        hash: hash(pepper, key),
        hint: key.get(hint..).unwrap_or_default().to_owned(),
        created_ms: now_ms,
        expires_ms: None,
        revoked_ms: None,
        scram: String::new(),
    }
}

/// Returns whether the key is valid at `now_ms`.
pub(super) fn is_valid(key: &KeyRecord, now_ms: u64) -> bool {
    key.revoked_ms.is_none() && key.expires_ms.is_none_or(|expires_ms| expires_ms > now_ms)
}

/// Returns the ID that marks a key as declared.
pub(super) fn declared_id(subscription: &SubscriptionId, key: &KeyRecord) -> String {
    mint::resource_id("declared-api-key", &format!("{subscription}/{}", key.hash))
}

/// Adds `fresh`. The other keys expire after the grace period, unless they were due to expire
/// earlier.
pub(super) fn renew(id: &SubscriptionId, keys: &mut Vec<KeyRecord>, fresh: KeyRecord, now_ms: u64) {
    let end_ms = now_ms.saturating_add(GRACE_MS);
    for key in keys.iter_mut().filter(|key| key.revoked_ms.is_none()) {
        key.expires_ms = Some(
            key.expires_ms
                .map_or(end_ms, |expires_ms| expires_ms.min(end_ms)),
        );
    }
    keys.push(fresh);
    // A declared key stays, because its description would add it again as a valid one.
    let can_drop = |key: &KeyRecord| key.id != declared_id(id, key);
    for _ in KEYS_MAX..keys.iter().filter(|key| can_drop(key)).count() {
        // Drop the oldest invalid key, or else the oldest key, which already has an expiry.
        let invalid = keys
            .iter()
            .position(|key| can_drop(key) && !is_valid(key, now_ms));
        if let Some(index) = invalid.or_else(|| keys.iter().position(can_drop)) {
            keys.remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_is_hmac_sha256() {
        // RFC 4231, test case 2.
        assert_eq!(
            hash(b"Jefe", "what do ya want for nothing?"),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"
        );
    }

    #[test]
    fn validates_custom_keys() {
        for key in ["12345678", "abc-DEF_123~!", &"x".repeat(64)] {
            assert!(check_custom(key).is_ok(), "{key}");
        }
        for key in [
            "",
            "1234567",
            "with blank",
            "ümläut12",
            &"x".repeat(65),
            "tab\tabcdef",
        ] {
            assert!(check_custom(key).is_err(), "{key}");
        }
    }

    #[test]
    fn renewal_expires_old_keys_without_extending_them() {
        let key = |seed: &str| record(b"pepper", seed, seed, 0);
        let mut keys = vec![key("one"), key("two"), key("three")];
        keys[1].expires_ms = Some(5);
        keys[2].revoked_ms = Some(1);
        renew(
            &SubscriptionId::unchecked("s"),
            &mut keys,
            key("four"),
            1000,
        );
        assert_eq!(keys[0].expires_ms, Some(1000 + GRACE_MS));
        assert_eq!(keys[1].expires_ms, Some(5));
        assert_eq!(keys[2].expires_ms, None);
        assert_eq!(keys[3].expires_ms, None);
        assert_eq!(keys[3].hint, "four");
    }

    #[test]
    fn key_count_is_bounded_and_declared_keys_stay() {
        let id = SubscriptionId::unchecked("s");
        let mut declared = record(b"pepper", "kept", "kept", 0);
        declared.id = declared_id(&id, &declared);
        declared.revoked_ms = Some(0);
        let mut keys = vec![declared];
        for number in 0..200 {
            let name = format!("key-{number}");
            renew(
                &id,
                &mut keys,
                record(b"pepper", &name, &name, number),
                number,
            );
        }
        assert_eq!(keys.len(), KEYS_MAX + 1);
        assert_eq!(keys[0].hint, "kept");
        assert_eq!(keys.last().unwrap().hint, "-199");
    }
}
