//! Logins against real providers, and against a mock for what these never send.

mod arguments;
mod availability;
mod mock;
mod real_providers;
mod server;
mod tls;
mod token_shapes;
mod verification;

use tidegate_control_oidc::Settings;
use tidegate_testkit::oidc::{CLIENT_ID, CLIENT_SECRET};

/// Nothing connects to it.
const REDIRECT_URI: &str = "http://127.0.0.1:49152/callback";

fn settings(issuer: &str) -> Settings {
    Settings {
        issuer: issuer.to_owned(),
        client_id: CLIENT_ID.to_owned(),
        client_secret: Some(CLIENT_SECRET.to_owned()),
        authorities: None,
        other_audiences: vec!["https://api.example.org".to_owned()],
        scopes: vec!["profile".to_owned(), "email".to_owned()],
    }
}

fn parameter(url: &str, name: &str) -> anyhow::Result<String> {
    let url = url::Url::parse(url)?;
    let found = url.query_pairs().find(|(key, _)| key == name);
    let (_, value) = found.ok_or_else(|| anyhow::anyhow!("no {name} in {url}"))?;
    Ok(value.into_owned())
}

/// Asserts that `result` is an error whose message has all of `parts`.
#[track_caller]
fn assert_fails<T, E: std::fmt::Display>(result: Result<T, E>, parts: &[&str]) {
    let message = result.err().map(|error| error.to_string());
    let has_parts = |message: &String| parts.iter().all(|part| message.contains(part));
    assert!(
        message.as_ref().is_some_and(has_parts),
        "{parts:?}: {message:?}"
    );
}
