//! The set-up of HTTP clients.

use reqwest::{Certificate, ClientBuilder, redirect::Policy};

/// The certificate authorities that a client trusts.
#[derive(Debug)]
pub enum Trust {
    /// Those of the system, and these.
    System(Vec<Certificate>),
    /// Only these. A client of plain HTTP passes none, because a minimal container has no system certificates to load.
    Only(Vec<Certificate>),
}

/// Starts a client that ignores proxy variables and follows no redirect, which would take its credentials to an address that
/// no setting names. The caller adds a timeout.
pub fn http_client(trust: Trust) -> ClientBuilder {
    // Without a provider reqwest panics. This fails if the process already has one.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let builder = reqwest::Client::builder()
        // Firewalls such as AWS WAF block requests that have none.
        .user_agent("tidegate")
        .redirect(Policy::none())
        .no_proxy();
    match trust {
        Trust::System(more) => builder.tls_certs_merge(more),
        Trust::Only(authorities) => builder.tls_certs_only(authorities),
    }
}
