//! Reading KV secrets, and the paths that cannot be read.

use serde_json::json;
use tidegate_edge_secrets::{ReadError, ValueError};

use crate::fixture::{
    Edge, changes_to, create_token, first_value, grant, post, token, until, value, vault,
};

#[test]
fn follows_a_secret_until_it_is_deleted() {
    let vault = vault();
    let edge = Edge::new(&vault, &token(vault.root_token()));
    let fields = json!({"password": "one", "port": 5432});
    vault.put("rotated/shop", &fields).unwrap();
    let secret = edge.subscribe("secret/rotated/shop");
    assert_eq!(first_value(&secret, "port"), "5432");

    vault
        .put("rotated/shop", &json!({"password": "two"}))
        .unwrap();
    changes_to(&secret, "two");
    vault.delete("rotated/shop").unwrap();
    let not_found = Err(ValueError::Read(ReadError::NotFound));
    until("the removal", || value(&secret, "password") == not_found);
}

#[test]
fn missing_and_destroyed_secrets_are_not_found() {
    let vault = vault();
    let edge = Edge::new(&vault, &token(vault.root_token()));
    vault.put("destroyed", &json!({"password": "one"})).unwrap();
    post(&vault, "secret/destroy/destroyed", json!({"versions": [1]}));
    assert_eq!(edge.read("secret/destroyed"), Err(ReadError::NotFound));
    assert_eq!(edge.read("secret/missing"), Err(ReadError::NotFound));
}

#[test]
fn reads_a_mount_with_a_slash_before_and_after_its_upgrade_to_kv_2() {
    let vault = vault();
    let edge = Edge::new(&vault, &token(vault.root_token()));
    post(&vault, "sys/mounts/team/kv", json!({"type": "kv"}));
    post(
        &vault,
        "team/kv/eu/caf%C3%A9%20shop",
        json!({"password": "one", "ttl": "1s"}),
    );
    let secret = edge.subscribe("team/kv/eu/café shop");
    assert_eq!(first_value(&secret, "password"), "one");
    assert_eq!(edge.store.statuses()[0].lease_remaining, None);

    post(
        &vault,
        "sys/mounts/team/kv/tune",
        json!({"options": {"version": "2"}}),
    );
    let (path, version) = (
        "team/kv/data/eu/caf%C3%A9%20shop",
        json!({"data": {"password": "two"}}),
    );
    until("the upgrade", || vault.call("POST", path, &version).is_ok());
    changes_to(&secret, "two");
}

#[test]
fn a_valid_token_is_denied_what_its_policies_lack() {
    let vault = vault();
    grant(&vault, "denied");
    for no_default_policy in [false, true] {
        let options = json!({"policies": ["denied"], "no_default_policy": no_default_policy});
        let edge = Edge::new(&vault, &token(&create_token(&vault, options)));
        assert_eq!(edge.read("secret/denied/shop").unwrap(), "hunter2");
        assert_eq!(edge.read("secret/other"), Err(ReadError::Denied));
        assert_eq!(edge.read("unmounted/shop"), Err(ReadError::Denied));
    }
}

#[test]
fn vaults_own_data_cannot_be_read_even_with_the_root_token() {
    let vault = vault();
    let edge = Edge::new(&vault, &token(vault.root_token()));
    post(&vault, "cubbyhole/shop", json!({"password": "one"}));
    for path in [
        "auth/token/lookup-self",
        "Auth/token/lookup-self",
        "sys/mounts",
        "SYS/mounts",
        "identity/oidc/config",
        "cubbyhole/shop",
        "secret",
    ] {
        let result = edge.read(path);
        assert!(
            matches!(result, Err(ReadError::Invalid(_))),
            "{path}: {result:?}"
        );
    }
    // Vault's name for the namespace of all these mounts.
    assert!(edge.read("root/auth/token/lookup-self").is_err());
}

#[test]
fn a_secret_over_the_limit_is_invalid() {
    let vault = vault();
    let edge = Edge::new(&vault, &token(vault.root_token()));
    let fields = (0..9).map(|key| (key.to_string(), json!("a".repeat(500_000))));
    vault.put("large", &fields.collect()).unwrap();
    let error = edge.read("secret/large").unwrap_err();
    assert_eq!(error.to_string(), "the secret is larger than 1048576 bytes");
}
