//! Leased credentials from the RabbitMQ engine. A mock of the management API shows which users exist.

use std::{
    collections::HashSet,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use serde_json::json;
use tidegate_edge_secrets::{ReadError, Subscription};
use tidegate_testkit::Vault;

use crate::{
    fixture::{Edge, approle, first_value, post, until, value, vault},
    logins::revoke_tokens,
    mock,
};

/// In seconds. A renewal has a third of it to succeed.
const TTL: u64 = 6;
const HOUR: u64 = 3600;

struct Broker {
    users: Arc<Mutex<HashSet<String>>>,
}

impl Broker {
    /// Mounts the engine at `mount`, with the role `app`.
    fn mount(vault: &Vault, mount: &str, ttl: u64, max_ttl: u64) -> Self {
        let users = Arc::new(Mutex::new(HashSet::new()));
        let known = Arc::clone(&users);
        let address = mock::serve(move |method, path, _| {
            match (method, path.strip_prefix("/api/users/")) {
                ("PUT", Some(user)) => known.lock().insert(user.to_owned()),
                ("DELETE", Some(user)) => known.lock().remove(user),
                _ => false,
            };
            ("204 No Content".to_owned(), String::new())
        });
        post(
            vault,
            &format!("sys/mounts/{mount}"),
            json!({"type": "rabbitmq"}),
        );
        let connection = json!({"connection_uri": address, "username": "a", "password": "b", "verify_connection": false});
        post(vault, &format!("{mount}/config/connection"), connection);
        post(
            vault,
            &format!("{mount}/config/lease"),
            json!({"ttl": ttl, "max_ttl": max_ttl}),
        );
        post(
            vault,
            &format!("{mount}/roles/app"),
            json!({"tags": "management"}),
        );
        Self { users }
    }

    fn has(&self, user: &str) -> bool {
        self.users.lock().contains(user)
    }

    /// Checks that the first user outlives [`TTL`], and is replaced while it still exists.
    fn assert_renewed_then_replaced(&self, secret: &Subscription, start: Instant) {
        let first = first_value(secret, "username");
        until("another user", || {
            let exists = self.has(&first);
            let is_replaced = value(secret, "username").unwrap() != first;
            assert!(exists || is_replaced, "the user in use was deleted");
            is_replaced
        });
        assert!(start.elapsed() > Duration::from_secs(TTL));
        until("the first user to expire", || !self.has(&first));
        assert!(self.has(&value(secret, "username").unwrap()));
    }
}

#[test]
fn a_lease_is_renewed_and_replaced_before_its_max_ttl() {
    let vault = vault();
    let broker = Broker::mount(&vault, "leased", TTL, 2 * TTL - 1);
    let edge = Edge::new(&vault, &approle(&vault, "leased", json!({})));
    let (start, secret) = (Instant::now(), edge.subscribe("leased/creds/app"));
    broker.assert_renewed_then_replaced(&secret, start);
}

#[test]
fn a_long_lease_lasts_as_long_as_its_token_and_is_replaced_with_it() {
    let vault = vault();
    let broker = Broker::mount(&vault, "bound", HOUR, HOUR);
    let role = json!({"token_ttl": TTL, "token_max_ttl": 2 * TTL + 1});
    let edge = Edge::new(&vault, &approle(&vault, "bound", role));
    let (start, secret) = (Instant::now(), edge.subscribe("bound/creds/app"));
    broker.assert_renewed_then_replaced(&secret, start);
    let remaining = edge.store.statuses()[0].lease_remaining.unwrap();
    assert!(remaining <= Duration::from_secs(TTL), "{remaining:?}");
}

#[test]
fn a_lease_is_replaced_when_its_token_is_revoked_and_revoked_on_stop() {
    let vault = vault();
    let broker = Broker::mount(&vault, "cut", HOUR, HOUR);
    let edge = Edge::new(&vault, &approle(&vault, "cut", json!({})));
    let secret = edge.subscribe("cut/creds/app");
    let first = first_value(&secret, "username");
    revoke_tokens(&vault, "cut");
    // Any call finds out.
    assert_eq!(edge.read("secret/cut/shop").unwrap(), "hunter2");
    until("another user", || {
        value(&secret, "username").unwrap() != first
    });
    assert!(broker.has(&value(&secret, "username").unwrap()));
    assert!(matches!(
        edge.read("cut/creds/unknown"),
        Err(ReadError::Invalid(_))
    ));

    edge.stop();
    until("no user to remain", || broker.users.lock().is_empty());
}
