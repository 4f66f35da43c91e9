//! A Vault that is sealed, down, or on standby.

use serde_json::json;
use tidegate_edge_secrets::{ReadError, SecretState};
use tidegate_testkit::{Upstream, Vault};

use crate::{
    fixture::{
        Edge, approle, assert_unavailable, changes_to, first_value, provider, token, until, value,
    },
    mock,
};

#[test]
fn keeps_the_last_value_while_vault_is_sealed_or_down() {
    let vault = Vault::start().unwrap();
    let auth = approle(&vault, "sealed", json!({}));
    let edge = Edge::new(&vault, &auth);
    let secret = edge.subscribe("secret/sealed/shop");
    first_value(&secret, "password");
    let status = || edge.store.statuses().remove(0);

    vault.seal().unwrap();
    let sealed = ReadError::Unavailable("Vault is sealed".to_owned());
    until("the cause", || status().error.as_ref() == Some(&sealed));
    assert_eq!(status().state, SecretState::Stale);
    let restarted = Edge::new(&vault, &auth);
    assert_eq!(restarted.read("secret/sealed/shop"), Err(sealed));

    vault.unseal().unwrap();
    vault
        .put("sealed/shop", &json!({"password": "two"}))
        .unwrap();
    changes_to(&secret, "two");
    assert_eq!(
        first_value(&restarted.subscribe("secret/sealed/shop"), "password"),
        "two"
    );

    let address = vault.address();
    drop(vault);
    until("a stale value", || status().state == SecretState::Stale);
    assert_eq!(value(&secret, "password").unwrap(), "two");
    let started = Edge::with(&[provider(&address, &auth)]).unwrap();
    assert_unavailable(started.read("secret/sealed/shop"), "Connection refused");
}

#[test]
fn the_token_follows_no_redirect() {
    let other = Upstream::start("other").unwrap();
    let redirect = format!(
        "307 Temporary Redirect\r\nlocation: http://{}/",
        other.address()
    );
    let standby = mock::serve(move |_, _, _| (redirect.clone(), String::new()));
    let edge = Edge::with(&[provider(&standby, &token("hvs.1"))]).unwrap();
    assert_unavailable(edge.read("secret/shop"), "redirect");
    assert_eq!(other.requests(), 0);
}
