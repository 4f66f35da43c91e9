//! The same checks against `oidc-provider` and Keycloak.

use tidegate_control_oidc::{Claims, Provider, Settings};
use tidegate_testkit::oidc::IdentityProvider;

use crate::{REDIRECT_URI, assert_fails, parameter, settings};

#[tokio::test]
async fn logins_work_with_oidc_provider() -> anyhow::Result<()> {
    check(IdentityProvider::oidc_provider()?).await
}

#[tokio::test]
#[ignore = "installs and starts Keycloak: make peers"]
async fn logins_work_with_keycloak() -> anyhow::Result<()> {
    check(IdentityProvider::keycloak()?).await
}

#[tokio::test]
async fn changed_groups_appear_at_the_next_login() -> anyhow::Result<()> {
    let server = IdentityProvider::oidc_provider()?;
    for groups in [&["payments", "audit"][..], &[]] {
        server.set_groups("ben", groups)?;
        let claims = log_in(&server, REDIRECT_URI, "ben").await?;
        assert_eq!(claims.values("groups"), groups);
    }
    Ok(())
}

async fn check(mut server: IdentityProvider) -> anyhow::Result<()> {
    users_have_their_claims(&server).await?;
    let provider = Provider::new(settings(&server.issuer()))?;

    let (_, code) = authorize(&server, REDIRECT_URI, "ana").await?;
    let other_verifier = provider.begin(REDIRECT_URI).await?.verifier;
    let result = provider
        .complete(REDIRECT_URI, &other_verifier, &code)
        .await;
    assert_fails(result, &["rejected", "invalid_grant"]);

    let (verifier, code) = authorize(&server, REDIRECT_URI, "ana").await?;
    let wrong_secret = Provider::new(Settings {
        client_secret: Some("wrong".to_owned()),
        ..settings(&server.issuer())
    })?;
    let result = wrong_secret.complete(REDIRECT_URI, &verifier, &code).await;
    assert_fails(result, &["rejected", "_client"]);

    provider.complete(REDIRECT_URI, &verifier, &code).await?;
    let reused = provider.complete(REDIRECT_URI, &verifier, &code).await;
    assert_fails(reused, &["rejected", "invalid_grant"]);

    let (verifier, code) = authorize(&server, REDIRECT_URI, "ana").await?;
    server.stop()?;
    let result = provider.complete(REDIRECT_URI, &verifier, &code).await;
    assert_fails(result, &["unavailable", "token endpoint"]);
    let restarted = Provider::new(settings(&server.issuer()))?;
    assert_fails(
        restarted.begin(REDIRECT_URI).await,
        &["unavailable", "discovery"],
    );
    Ok(())
}

async fn users_have_their_claims(server: &IdentityProvider) -> anyhow::Result<()> {
    let ana = log_in(server, REDIRECT_URI, "ana").await?;
    assert_eq!(ana.issuer, server.issuer());
    assert_eq!(ana.values("preferred_username"), ["ana"]);
    assert_eq!(ana.values("name"), ["Ana Example"]);
    assert_eq!(ana.values("email"), ["ana@example.com"]);
    assert_eq!(ana.values("email_verified"), ["true"]);
    let mut groups = ana.values("groups");
    groups.sort();
    assert_eq!(groups, ["admins", "payments"]);

    let again = log_in(server, "https://127.0.0.1:49153/auth/oidc/callback", "ana").await?;
    assert_eq!(again.subject, ana.subject);
    let ben = log_in(server, "https://localhost:49154/auth/oidc/callback", "ben").await?;
    assert_ne!(ben.subject, ana.subject);
    assert_eq!(ben.values("groups"), ["payments"]);
    Ok(())
}

/// Completes the login with another `Provider` than the one that began it, as another node would.
async fn log_in(server: &IdentityProvider, uri: &str, user: &str) -> anyhow::Result<Claims> {
    let (verifier, code) = authorize(server, uri, user).await?;
    let provider = Provider::new(settings(&server.issuer()))?;
    Ok(provider.complete(uri, &verifier, &code).await?)
}

/// Returns the verifier and the code.
async fn authorize(
    server: &IdentityProvider,
    uri: &str,
    user: &str,
) -> anyhow::Result<(String, String)> {
    let authorization = Provider::new(settings(&server.issuer()))?
        .begin(uri)
        .await?;
    let redirect = server.log_in(&authorization.url, user)?;
    assert!(redirect.starts_with(uri), "{redirect}");
    assert_eq!(parameter(&redirect, "state")?, authorization.state);
    Ok((authorization.verifier, parameter(&redirect, "code")?))
}
