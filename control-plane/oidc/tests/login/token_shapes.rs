//! ID tokens with the claims that the documentation of each provider describes.

use serde_json::json;
use tidegate_testkit::oidc::CLIENT_ID;

use crate::{assert_fails, mock::Mock};

#[tokio::test]
async fn auth0_sends_a_time_as_text_and_namespaced_roles() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    let profile = json!({
        "sub": "auth0|5f7c8ec7c33c6c004bbafe82",
        "nickname": "ana",
        "email": "ana@example.org",
        "email_verified": true,
        "updated_at": "2024-03-30T15:13:40.474Z",
        "https://example.org/roles": ["payments"],
    });
    mock.reply_json("/userinfo", &profile);
    let claims = mock.log_in(&profile).await?;
    assert_eq!(claims.verified_values("email"), ["ana@example.org"]);
    assert_eq!(claims.values("https://example.org/roles"), ["payments"]);
    Ok(())
}

#[tokio::test]
async fn entra_id_withholds_many_groups_and_verifies_no_address_by_default() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    let mut token = json!({
        "ver": "2.0",
        "tid": "9188040d-6c67-4c5b-b112-36a304b66dad",
        "oid": "00000000-0000-0000-66f3-3332eca7ea81",
        "preferred_username": "ana@example.org",
        "email": "ana@example.org",
        "roles": ["Publisher"],
        "_claim_names": {"groups": "src1"},
        "_claim_sources": {"src1": {"endpoint": "https://graph.microsoft.com/v1.0/users/x/getMemberObjects"}},
    });
    let claims = mock.log_in(&token).await?;
    assert!(claims.is_withheld("groups") && !claims.is_withheld("roles"));
    assert!(claims.verified_values("email").is_empty());
    token["xms_edov"] = json!(true);
    assert_eq!(
        mock.log_in(&token).await?.verified_values("email"),
        ["ana@example.org"]
    );
    assert!(
        mock.log_in(&json!({"hasgroups": true}))
            .await?
            .is_withheld("groups")
    );
    Ok(())
}

#[tokio::test]
async fn okta_sends_groups_and_the_verification_in_user_info() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    let token = json!({"ver": 1, "amr": ["pwd"], "idp": "00o1", "auth_time": 1_700_000_000, "email": "ana@example.org"});
    let mut info = json!({"sub": "ana", "email": "ana@example.org", "email_verified": true, "updated_at": 1_700_000_000, "groups": ["Everyone"]});
    mock.reply_json("/userinfo", &info);
    let claims = mock.log_in(&token).await?;
    assert_eq!(claims.values("groups"), ["Everyone"]);
    assert_eq!(claims.verified_values("email"), ["ana@example.org"]);

    info["email"] = json!("other@example.org");
    mock.reply_json("/userinfo", &info);
    assert!(
        mock.log_in(&token)
            .await?
            .verified_values("email")
            .is_empty()
    );
    Ok(())
}

#[tokio::test]
async fn keycloak_adds_audiences_and_lets_users_set_their_address() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    let token = |audience: &str, party: &str| json!({"typ": "ID", "aud": [CLIENT_ID, audience], "azp": party, "email": "boss@example.org", "email_verified": false, "realm_access": {"roles": ["publisher"]}});
    let claims = mock
        .log_in(&token("https://api.example.org", CLIENT_ID))
        .await?;
    assert_eq!(claims.values("realm_access.roles"), ["publisher"]);
    assert!(claims.verified_values("email").is_empty());
    assert_fails(
        mock.log_in(&token("account", CLIENT_ID)).await,
        &["account"],
    );
    assert_fails(
        mock.log_in(&token("https://api.example.org", "other"))
            .await,
        &["azp"],
    );
    Ok(())
}
