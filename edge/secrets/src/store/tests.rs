//! The store against a scripted provider, on a paused clock.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use tidegate_model::Secret;
use tidegate_secret::{SecretData, SecretPath};
use tokio::{runtime::Handle, time::sleep};

use super::{
    SecretState, SecretStore, Subscription, ValueError,
    registry::{SECRETS_MAX, UNUSED_TIMEOUT},
    schedule::{DENIAL_GRACE, REMOVAL_DELAY},
};
use crate::{
    AccessError, ProviderSettings, ReadError,
    provider::{Lease, Provider, Read},
};

const SECOND: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_secs(30);
const LEASE: Duration = Duration::from_secs(90);

#[derive(Debug)]
struct Scripted {
    value: Mutex<Result<&'static str, ReadError>>,
    /// What a renewal grants; `None` for a secret without a lease.
    renewal: Mutex<Option<Result<Duration, ReadError>>>,
    latency: Mutex<Duration>,
    reads: AtomicUsize,
    revocations: AtomicUsize,
}

impl Provider for Scripted {
    fn read<'a>(&'a self, _path: &'a str) -> BoxFuture<'a, Result<Read, ReadError>> {
        async move {
            self.reads.fetch_add(1, Ordering::Relaxed);
            let latency = *self.latency.lock();
            sleep(latency).await;
            let value = self.value.lock().clone()?;
            Ok(Read {
                data: SecretData::new([("key", value.as_bytes())])?,
                lease: self.renewal.lock().as_ref().map(|_| Lease {
                    id: Secret::default(),
                    duration: LEASE,
                    is_renewable: true,
                    context: None,
                }),
            })
        }
        .boxed()
    }

    fn renew<'a>(&'a self, _lease: &'a Lease) -> BoxFuture<'a, Result<Duration, ReadError>> {
        async { self.renewal.lock().clone().unwrap() }.boxed()
    }

    fn revoke<'a>(&'a self, _lease: &'a Lease) -> BoxFuture<'a, Result<(), ReadError>> {
        self.revocations.fetch_add(1, Ordering::Relaxed);
        async { Ok(()) }.boxed()
    }
}

impl Scripted {
    fn set(&self, value: Result<&'static str, ReadError>) {
        *self.value.lock() = value;
    }

    fn reads(&self) -> usize {
        self.reads.load(Ordering::Relaxed)
    }
}

fn down() -> ReadError {
    ReadError::Unavailable("sealed".to_owned())
}

fn add_provider(store: &mut SecretStore, id: &str) -> Arc<Scripted> {
    let provider = Arc::new(Scripted {
        value: Mutex::new(Ok("one")),
        renewal: Mutex::default(),
        latency: Mutex::default(),
        reads: AtomicUsize::new(0),
        revocations: AtomicUsize::new(0),
    });
    let settings = ProviderSettings {
        id: Some(id.to_owned()),
        ..ProviderSettings::default()
    };
    store.add(Arc::clone(&provider) as _, &settings).unwrap();
    provider
}

fn store() -> (SecretStore, Arc<Scripted>) {
    let mut store = SecretStore::new(&[], &Handle::current()).unwrap();
    let provider = add_provider(&mut store, "p");
    (store, provider)
}

fn path(provider: &str, path: &str) -> SecretPath {
    SecretPath::new(provider, path).unwrap()
}

async fn subscribe(store: &SecretStore) -> Subscription {
    let subscription = store.subscribe(&path("p", "shop")).unwrap();
    subscription.settled().await;
    subscription
}

fn value(subscription: &Subscription) -> Result<String, ValueError> {
    let data = subscription.get(Some("key"))?;
    Ok(data.get("key").unwrap().to_owned())
}

#[tokio::test(start_paused = true)]
async fn a_thousand_subscribers_cause_one_read() {
    let (store, provider) = store();
    let all: Vec<_> = (0..1000)
        .map(|_| store.subscribe(&path("p", "shop")).unwrap())
        .collect();
    assert_eq!(value(&all[0]), Err(ValueError::Pending));
    all[0].settled().await;
    assert!(all.iter().all(|one| value(one).unwrap() == "one"));
    assert_eq!(provider.reads(), 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_changed_value_notifies() {
    let (store, provider) = store();
    let secret = subscribe(&store).await;
    let changes = store.changes();
    sleep(3 * POLL).await;
    assert_eq!(
        (provider.reads(), changes.has_changed().unwrap()),
        (4, false)
    );
    provider.set(Ok("two"));
    sleep(POLL).await;
    assert!(changes.has_changed().unwrap());
    assert_eq!(value(&secret).unwrap(), "two");
}

#[tokio::test(start_paused = true)]
async fn the_last_value_is_used_during_an_outage() {
    let (store, provider) = store();
    let secret = subscribe(&store).await;
    provider.set(Err(down()));
    sleep(100 * POLL).await;
    assert_eq!(value(&secret).unwrap(), "one");
    let status = store.statuses().remove(0);
    assert_eq!(
        (status.state, status.age),
        (SecretState::Stale, Some(100 * POLL))
    );
    provider.set(Ok("two"));
    sleep(10 * SECOND).await;
    assert_eq!(value(&secret).unwrap(), "two");
    assert_eq!(store.statuses()[0].state, SecretState::Current);
}

#[tokio::test(start_paused = true)]
async fn a_deleted_value_is_removed_unless_it_returns_at_once() {
    for (removed, expected) in [
        (
            Err(ReadError::NotFound),
            ValueError::Read(ReadError::NotFound),
        ),
        (Err(ReadError::Denied), ValueError::Read(ReadError::Denied)),
        (Ok(""), ValueError::Empty),
    ] {
        let (store, provider) = store();
        let secret = subscribe(&store).await;
        let remove = || async {
            provider.set(removed.clone());
            secret.request_read();
            sleep(REMOVAL_DELAY / 2).await;
        };
        remove().await;
        assert_eq!(value(&secret).unwrap(), "one");
        provider.set(Ok("two"));
        sleep(REMOVAL_DELAY).await;
        assert_eq!(value(&secret).unwrap(), "two");
        remove().await;
        sleep(REMOVAL_DELAY).await;
        assert_eq!(value(&secret), Err(expected));
        provider.set(Ok("three"));
        sleep(POLL).await;
        assert_eq!(value(&secret).unwrap(), "three");
    }
}

#[tokio::test(start_paused = true)]
async fn a_denial_after_an_outage_has_a_grace_period() {
    let (store, provider) = store();
    let secret = subscribe(&store).await;
    provider.set(Err(down()));
    secret.request_read();
    sleep(SECOND).await;
    provider.set(Err(ReadError::Denied));
    sleep(DENIAL_GRACE - 5 * SECOND).await;
    assert_eq!(value(&secret).unwrap(), "one");
    assert_eq!(store.statuses()[0].state, SecretState::Stale);
    sleep(20 * SECOND).await;
    assert_eq!(value(&secret), Err(ValueError::Read(ReadError::Denied)));
}

#[tokio::test(start_paused = true)]
async fn a_requested_read_hides_the_cached_failure() {
    let (store, provider) = store();
    provider.set(Err(ReadError::NotFound));
    let secret = subscribe(&store).await;
    provider.set(Ok("one"));
    (0..100).for_each(|_| secret.request_read());
    assert_eq!(value(&secret), Err(ValueError::Pending));
    secret.settled().await;
    assert_eq!(
        (value(&secret).unwrap().as_str(), provider.reads()),
        ("one", 2)
    );
    assert_eq!(secret.get(Some("other")).unwrap_err(), ValueError::NoKey);
}

#[tokio::test(start_paused = true)]
async fn a_lease_is_renewed_and_replaced_before_it_expires() {
    for last_renewal in [Ok(LEASE / 2), Err(ReadError::NotFound)] {
        let (store, provider) = store();
        *provider.renewal.lock() = Some(Ok(LEASE));
        let secret = subscribe(&store).await;
        provider.set(Ok("two"));
        sleep(10 * LEASE).await;
        assert_eq!(
            (value(&secret).unwrap().as_str(), provider.reads()),
            ("one", 1)
        );
        *provider.renewal.lock() = Some(last_renewal);
        while value(&secret).unwrap() == "one" {
            assert!(store.statuses()[0].lease_remaining.unwrap() >= LEASE / 3);
            sleep(SECOND).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_value_ends_with_its_lease_during_an_outage() {
    let (store, provider) = store();
    *provider.renewal.lock() = Some(Err(down()));
    let secret = subscribe(&store).await;
    provider.set(Err(down()));
    sleep(LEASE - SECOND).await;
    assert_eq!(value(&secret).unwrap(), "one");
    sleep(2 * SECOND).await;
    assert!(matches!(value(&secret), Err(ValueError::Read(_))));
    provider.set(Ok("two"));
    sleep(10 * SECOND).await;
    assert_eq!(value(&secret).unwrap(), "two");
}

#[tokio::test(start_paused = true)]
async fn leases_are_revoked_when_unused_and_on_stop() {
    let (store, provider) = store();
    *provider.renewal.lock() = Some(Ok(LEASE));
    let revocations = || provider.revocations.load(Ordering::Relaxed);
    drop(subscribe(&store).await);
    assert!(store.statuses().is_empty());
    sleep(UNUSED_TIMEOUT).await;
    assert_eq!(revocations(), 0);
    sleep(UNUSED_TIMEOUT + SECOND).await;
    assert_eq!(revocations(), 1);
    let _secret = subscribe(&store).await;
    store.stop().await;
    assert_eq!((revocations(), provider.reads()), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn a_slow_provider_times_out_and_delays_no_other() {
    let (mut store, _fast) = store();
    *add_provider(&mut store, "slow").latency.lock() = 100 * POLL;
    let slow: Vec<_> = (0..100)
        .map(|index| store.subscribe(&path("slow", &index.to_string())).unwrap())
        .collect();
    assert_eq!(value(&subscribe(&store).await).unwrap(), "one");
    assert_eq!(value(&slow[0]), Err(ValueError::Pending));
    let error = slow[99].wait_for("key").await.unwrap_err();
    assert_eq!(
        error.to_string(),
        "provider unavailable: no response within 5s"
    );
}

#[tokio::test(start_paused = true)]
async fn rejects_unknown_providers_and_secrets_over_the_limit() {
    let (store, _provider) = store();
    let unknown = store.subscribe(&path("other", "a")).unwrap_err();
    assert_eq!(unknown, AccessError::UnknownProvider("other".to_owned()));
    let subscribe = |index: usize| store.subscribe(&path("p", &index.to_string()));
    assert!((0..SECRETS_MAX).all(|index| subscribe(index).is_ok()));
    assert_eq!(
        subscribe(SECRETS_MAX).unwrap_err(),
        AccessError::Limit(SECRETS_MAX)
    );
}

#[tokio::test]
async fn errors_name_the_provider_and_the_setting() {
    for (settings, expected) in [
        (r#"{"type": "aws"}"#, "type: found \"aws\", expected vault"),
        (r#"{"type": "file"}"#, "directory: required"),
        (
            r#"{"type": "env", "prefix": "S_"}"#,
            "id: found \"env\", expected a unique",
        ),
        (
            r#"{"type": "env", "address": "x"}"#,
            "address: not a setting of the type env",
        ),
        (
            r#"{"type": "FILE", "directory": "/", "timeout": "5"}"#,
            "timeout: found \"5\"",
        ),
    ] {
        let both = format!(r#"[{{"type": "env", "prefix": "A_"}}, {settings}]"#);
        let both: Vec<ProviderSettings> = serde_json::from_str(&both).unwrap();
        let error = SecretStore::new(&both, &Handle::current())
            .unwrap_err()
            .to_string();
        assert!(
            error.starts_with(&format!("secret-providers[1].{expected}")),
            "{error}"
        );
    }
}
