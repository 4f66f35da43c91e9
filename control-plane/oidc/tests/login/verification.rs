//! Which tokens and UserInfo responses are accepted.

use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde_json::json;
use tidegate_testkit::oidc::{CLIENT_ID, CLIENT_SECRET};

use crate::{
    assert_fails,
    mock::{Mock, new_key},
    server::Reply,
};

#[tokio::test]
async fn invalid_claims_are_rejected() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    mock.log_in(&json!({})).await?;
    for (changes, reason) in [
        (json!({"iss": mock.server.url("/other")}), "issuer"),
        (json!({"aud": "other"}), "audience"),
        (json!({"aud": [CLIENT_ID, "other"]}), "audience"),
        (json!({"exp": 1000}), "expired"),
        (json!({"nonce": "other"}), "nonce"),
        (json!({"nonce": null}), "nonce"),
        (json!({"at_hash": "other"}), "at_hash"),
        (json!({"sub": ""}), "subject"),
    ] {
        assert_fails(mock.log_in(&changes).await, &["rejected", reason]);
    }
    Ok(())
}

#[tokio::test]
async fn hmac_and_none_are_rejected_although_advertised() -> anyhow::Result<()> {
    let mut mock = Mock::start().await?;
    // The header is `{"alg":"none"}`.
    let unsigned =
        |token: String| format!("eyJhbGciOiJub25lIn0.{}.", token.split('.').nth(1).unwrap());
    assert_fails(
        mock.log_in_with(&json!({}), unsigned).await,
        &["rejected", "No signature"],
    );
    mock.key = EncodingKey::from_secret(CLIENT_SECRET.as_bytes())?;
    mock.header = Header::new(Algorithm::HS256);
    mock.publish_key()?;
    assert_fails(mock.log_in(&json!({})).await, &["rejected", "Disallowed"]);
    Ok(())
}

#[tokio::test]
async fn an_unknown_key_causes_one_refetch() -> anyhow::Result<()> {
    let mut mock = Mock::start().await?;
    mock.log_in(&json!({})).await?;
    mock.key = new_key()?;
    assert_fails(mock.log_in(&json!({})).await, &["rejected", "Signature"]);
    assert_eq!(mock.server.calls("/keys").len(), 2);
    mock.header.kid = Some("rotated".to_owned());
    mock.publish_key()?;
    mock.log_in(&json!({})).await?;
    mock.log_in(&json!({})).await?;
    assert_eq!(mock.server.calls("/keys").len(), 3);
    Ok(())
}

#[tokio::test]
async fn user_info_adds_claims_of_the_same_subject_only() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    mock.reply_json(
        "/userinfo",
        &json!({"sub": "ana", "role": "second", "groups": ["a"]}),
    );
    let claims = mock.log_in(&json!({"role": "first"})).await?;
    assert_eq!(claims.values("role"), ["first"]);
    assert_eq!(claims.values("groups"), ["a"]);
    mock.reply_json("/userinfo", &json!({"sub": "ben"}));
    assert_fails(mock.log_in(&json!({})).await, &["rejected", "subject"]);
    mock.server.reply("/userinfo", Reply::Status(503));
    assert_fails(mock.log_in(&json!({})).await, &["unavailable", "503"]);
    Ok(())
}

#[tokio::test]
async fn a_provider_may_lack_user_info_and_basic_authentication() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    mock.advertise(&json!({
        "userinfo_endpoint": null,
        "token_endpoint_auth_methods_supported": ["client_secret_post"],
    }));
    mock.log_in(&json!({})).await?;
    assert!(mock.server.calls("/token")[0].contains(CLIENT_SECRET));
    Ok(())
}

#[tokio::test]
async fn a_client_may_be_limited_to_a_secret_in_the_form() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    mock.server.reject_basic("/token");
    mock.log_in(&json!({})).await?;
    assert!(mock.server.calls("/token")[1].contains(CLIENT_SECRET));
    Ok(())
}
