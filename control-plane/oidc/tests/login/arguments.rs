//! Invalid settings and arguments.

use tidegate_control_oidc::{Provider, Settings};
use tidegate_testkit::oidc::CLIENT_SECRET;

use crate::{
    REDIRECT_URI, assert_fails,
    mock::{DISCOVERY, Mock},
    settings,
};

#[test]
fn the_issuer_needs_https_except_on_loopback() {
    for issuer in ["https://id.example/a", "http://localhost:1", "http://[::1]"] {
        Provider::new(settings(issuer)).unwrap();
    }
    for issuer in [
        "id.example",
        "http://id.example",
        "http://localhost.example",
        "https://user:password@id.example",
        "https://id.example?a",
        "https://id.example#a",
    ] {
        assert_fails(Provider::new(settings(issuer)), &["issuer: "]);
    }
}

#[test]
fn authorities_must_be_certificates() {
    let with = |pem: &str| {
        Provider::new(Settings {
            authorities: Some(pem.to_owned()),
            ..settings("https://id.example")
        })
    };
    let identity = rcgen::generate_simple_self_signed(["id.example".to_owned()]).unwrap();
    with(&identity.cert.pem()).unwrap();
    for pem in [
        "text",
        "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
    ] {
        assert_fails(with(pem), &["authorities: "]);
    }
}

#[test]
fn debug_output_hides_the_secret() {
    let provider = Provider::new(settings("http://localhost")).unwrap();
    assert!(!format!("{provider:?}").contains(CLIENT_SECRET));
}

#[tokio::test]
async fn malformed_arguments_cause_no_request() -> anyhow::Result<()> {
    let mock = Mock::start().await?;
    let (provider, valid) = (&mock.provider, "v".repeat(43));
    for verifier in ["v".repeat(42), "v".repeat(129), " ".repeat(43)] {
        assert_fails(
            provider.complete(REDIRECT_URI, &verifier, "code").await,
            &["verifier: "],
        );
    }
    for code in [String::new(), "c".repeat(8193)] {
        assert_fails(
            provider.complete(REDIRECT_URI, &valid, &code).await,
            &["code: "],
        );
    }
    for uri in ["/callback", "file:///callback", &REDIRECT_URI.repeat(100)] {
        assert_fails(provider.begin(uri).await, &["redirect_uri: "]);
    }
    assert!(mock.server.calls(DISCOVERY).is_empty());
    Ok(())
}
