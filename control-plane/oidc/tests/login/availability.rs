//! Providers that fail, and the limits on requests to them.

use serde_json::json;

use crate::{
    REDIRECT_URI, assert_fails,
    mock::{DISCOVERY, Mock},
    server::Reply,
};

const VERIFIER: &str = "0123456789012345678901234567890123456789012";

#[tokio::test]
async fn unusable_token_responses_are_not_quoted() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    let redirect = mock.server.url("/moved");
    let mistyped = json!({"access_token": "hush", "token_type": "Bearer", "expires_in": "hush"});
    for (reply, reason) in [
        (Reply::Redirect(redirect), "307"),
        (Reply::Status(500), "500"),
        (Reply::Body("x".repeat((1 << 20) + 1)), "larger than 1 MiB"),
        (Reply::Body(mistyped.to_string()), "expires_in"),
        (Reply::Hang, "timed out"),
    ] {
        mock.server.reply("/token", reply);
        let result = mock.provider.complete(REDIRECT_URI, VERIFIER, "hush").await;
        assert!(!format!("{result:?}").contains("hush"), "{result:?}");
        assert_fails(result, &["unavailable", reason]);
    }
    assert!(mock.server.calls("/moved").is_empty());
    Ok(())
}

#[tokio::test]
async fn invalid_discovery_documents_are_rejected() -> anyhow::Result<()> {
    for (changes, reason) in [
        (json!({"issuer": "https://127.0.0.1"}), "unexpected issuer"),
        (json!({"authorization_endpoint": "file:///login"}), "https"),
        (json!({"jwks_uri": "ftp://127.0.0.1/keys"}), "https"),
    ] {
        let mock = Mock::start().await?;
        mock.advertise(&changes);
        assert_fails(
            mock.provider.begin(REDIRECT_URI).await,
            &["unavailable", reason],
        );
    }
    Ok(())
}

#[tokio::test]
async fn failed_discovery_is_cached_briefly() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    mock.server.reply(DISCOVERY, Reply::Status(503));
    let begin = || mock.provider.begin(REDIRECT_URI);
    let (first, second) = tokio::join!(begin(), begin());
    assert_fails(first.or(second).or(begin().await), &["unavailable", "503"]);
    assert_eq!(mock.server.calls(DISCOVERY).len(), 1);
    mock.advertise(&json!({}));
    tokio::time::timeout(tidegate_testkit::TEST_TIMEOUT, async {
        while begin().await.is_err() {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    })
    .await?;
    assert_eq!(mock.server.calls(DISCOVERY).len(), 2);
    Ok(())
}

#[tokio::test]
async fn invalid_codes_cause_a_limited_number_of_requests() -> anyhow::Result<()> {
    let Mock {
        server, provider, ..
    } = Mock::start().await?;
    let provider = std::sync::Arc::new(provider);
    let mut logins = tokio::task::JoinSet::new();
    for _ in 0..1000 {
        let provider = provider.clone();
        logins.spawn(async move { provider.complete(REDIRECT_URI, VERIFIER, "code").await });
    }
    assert!(logins.join_all().await.iter().all(Result::is_err));
    assert_eq!(server.calls(DISCOVERY).len(), 1);
    assert!((1..500).contains(&server.calls("/token").len()));
    Ok(())
}
