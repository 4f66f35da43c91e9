//! Invalid settings.

use serde_json::{Value, json};

use crate::fixture::{Edge, assert_unavailable, provider, token};

/// No test here gets as far as a connection.
const ADDRESS: &str = "http://127.0.0.1:1";

#[track_caller]
fn assert_rejected(settings: Value, expected: &str) {
    let error = Edge::with(&[settings]).err().unwrap().to_string();
    let is_expected = error.starts_with(&format!("secret-providers[0].{expected}"));
    assert!(is_expected && !error.contains("hunter2"), "{error}");
}

#[test]
fn names_the_invalid_setting_of_a_connection() {
    for (field, value, problem) in [
        ("address", json!(null), "required"),
        ("address", json!("localhost:8200"), "expected http://"),
        ("address", json!("http://ann:hunter2@localhost"), "expected"),
        ("address", json!("http://localhost/v1"), "expected"),
        ("namespace", json!("a\nb"), "found"),
        ("ca-file", json!("ca.pem"), "requires an https address"),
        ("directory", json!("/"), "not a setting"),
        ("auth", json!(null), "required"),
    ] {
        let mut settings = provider(ADDRESS, &token("hunter2"));
        settings[field] = value;
        assert_rejected(settings, &format!("{field}: {problem}"));
    }
    let mut settings = provider("https://127.0.0.1:1", &token("hunter2"));
    settings["ca-file"] = json!("Cargo.toml");
    assert_rejected(settings, "ca-file: Cargo.toml: expected PEM");
}

#[test]
fn names_the_invalid_setting_of_a_login() {
    for (auth, expected) in [
        (json!({"method": "ldap"}), "method: found"),
        (
            json!({"method": "token"}),
            "token: the method token requires either",
        ),
        (
            json!({"method": "token", "token": "hunter2", "token-file": "a"}),
            "token: the method",
        ),
        (
            json!({"method": "token", "password": "hunter2"}),
            "password: not a setting",
        ),
        (token(""), "token: must not be empty"),
        (
            token("secret://later/token"),
            "token: this edge has no secret provider \"later\" before",
        ),
        (
            json!({"method": "approle", "secret-id": "hunter2"}),
            "role-id: required",
        ),
        (
            json!({"method": "userpass", "password": "hunter2"}),
            "username: required",
        ),
        (json!({"method": "kubernetes"}), "role: required"),
        (
            json!({"method": "kubernetes", "role": "a", "mount": "../sys"}),
            "mount: found",
        ),
        (
            json!({"method": "cert"}),
            "method: the method cert requires an https",
        ),
    ] {
        assert_rejected(provider(ADDRESS, &auth), &format!("auth.{expected}"));
    }
}

#[test]
fn a_token_that_is_no_header_value_is_not_sent() {
    let edge = Edge::with(&[provider(ADDRESS, &token("two\nlines"))]).unwrap();
    assert_unavailable(edge.read("secret/shop"), "not one word");
}
