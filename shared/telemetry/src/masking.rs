//! The secret values that this process masks in everything it logs or exports.

use std::{
    collections::HashMap,
    sync::{Arc, LazyLock, Mutex, PoisonError, Weak},
    time::{Duration, Instant},
};

use arc_swap::ArcSwapOption;
use tidegate_secret::{Fingerprint, Masker, SecretData};

/// How long a replaced value is still masked: requests and queues may hold it, and it may still be valid.
const RETENTION: Duration = Duration::from_secs(60 * 60);
/// Maximum number of replaced values that are masked; the oldest are dropped first.
const REPLACED_MAX: usize = 16_384;

static MASKER: ArcSwapOption<Masker> = ArcSwapOption::const_empty();
/// By the address of the secret, which the weak pointer in the entry reserves, and the key.
static REGISTERED: LazyLock<Mutex<Registry>> = LazyLock::new(Mutex::default);

type Registry = HashMap<(usize, Box<str>), Registered>;

struct Registered {
    data: Weak<SecretData>,
    fingerprints: Vec<Fingerprint>,
    last_seen: Instant,
}

/// Returns the masker of all registered values; `None` if the process uses no secret.
#[must_use]
pub fn masker() -> Option<Arc<Masker>> {
    MASKER.load_full()
}

/// Masks all registered values in `text`.
#[must_use]
pub fn masked(mut text: String) -> String {
    if let Some(masker) = masker() {
        masker.mask_in_place(&mut text);
    }
    text
}

/// Masks the values of these keys from now on, until an hour after their secret is dropped. Call it before the values
/// are used. Registering a value again is cheap.
pub fn register<'a>(values: impl IntoIterator<Item = (&'a Arc<SecretData>, &'a str)>) {
    let mut registry = REGISTERED.lock().unwrap_or_else(PoisonError::into_inner);
    let (known, now) = (registry.len(), Instant::now());
    for (data, key) in values {
        let entry = registry.entry((Arc::as_ptr(data).addr(), key.into()));
        entry.or_insert_with(|| Registered {
            data: Arc::downgrade(data),
            fingerprints: Fingerprint::all_of(data.get(key).unwrap_or_default()),
            last_seen: now,
        });
    }
    if registry.len() > known {
        expire(&mut registry, now);
        let fingerprints = registry.values().flat_map(|value| &value.fingerprints);
        MASKER.store(Some(Arc::new(fingerprints.copied().collect())));
    }
}

fn expire(registry: &mut Registry, now: Instant) {
    let mut ages = Vec::new();
    for value in registry.values_mut() {
        match value.data.strong_count() {
            0 => ages.push(now - value.last_seen),
            _ => value.last_seen = now,
        }
    }
    ages.sort_unstable();
    let limit = ages
        .get(REPLACED_MAX)
        .map_or(RETENTION, |age| RETENTION.min(*age));
    registry.retain(|_, value| value.data.strong_count() > 0 || now - value.last_seen < limit);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_value_is_still_masked() {
        let secret = |value: &str| {
            let entries = [("password", value.as_bytes()), ("user", b"not-used")];
            Arc::new(SecretData::new(entries).unwrap())
        };
        register([(&secret("first-value"), "password")]);
        register([(&secret("second-value"), "password")]);
        let text = masked("first-value second-value not-used".to_owned());
        assert_eq!(text, "***** ***** not-used");
    }
}
