//! A compiled step, and what it knows of one request.

use http::{HeaderValue, StatusCode};
use tidegate_expression::Template;
use tidegate_model::validate::without_port;
use tidegate_policy::{Exchange, Failure, Services, SessionKey};

use super::{
    config::ClientAuthentication,
    cookie::SealedCookie,
    parameters::Parameters,
    provider::{Client, Provider, TokenError, Tokens},
    response::{Handled, respond, unavailable},
};
use crate::{access::claim_rules::ClaimRules, support::environment::required_text};

pub(super) struct LoginStep {
    pub(super) provider: Provider,
    pub(super) client_id: String,
    pub(super) client_secret: Option<Template>,
    pub(super) client_authentication: Option<ClientAuthentication>,
    pub(super) rules: ClaimRules,
    pub(super) scope: String,
    pub(super) parameters: Parameters,
    pub(super) callback_path: String,
    pub(super) logout_path: String,
    pub(super) post_logout_uri: Option<String>,
    pub(super) cookie_name: String,
    pub(super) session_max_age_ms: u64,
    pub(super) forwards_access_token: bool,
}

/// One request of a browser.
pub(super) struct Visit<'a> {
    pub(super) step: &'a LoginStep,
    pub(super) exchange: &'a Exchange,
    pub(super) services: &'a Services,
    pub(super) now_ms: u64,
    key: &'a SessionKey,
    /// A cookie is valid only for this API, this host, this client of this provider, and these parameters.
    context: String,
}

impl<'a> Visit<'a> {
    pub(super) fn new(
        step: &'a LoginStep,
        exchange: &'a Exchange,
        services: &'a Services,
    ) -> Result<Self, Box<Failure>> {
        let key = exchange.api.session_key.as_ref();
        Ok(Self {
            step,
            exchange,
            services,
            now_ms: services.time_and_random.now_ms(),
            key: key
                .ok_or_else(|| unavailable("the edge does not have the keys of its environment"))?,
            context: serde_json::json!([
                exchange.api.id.as_str(),
                without_port(exchange.request.host()).to_ascii_lowercase(),
                step.provider.issuer,
                step.client_id
            ])
            .to_string()
                + step.parameters.source.as_str(),
        })
    }

    pub(super) fn cookie<'c>(&'c self, name: &'c str, path: &'c str) -> SealedCookie<'c> {
        SealedCookie {
            request: &self.exchange.request,
            key: self.key,
            context: &self.context,
            name,
            path,
        }
    }

    pub(super) fn session_cookie(&self) -> SealedCookie<'_> {
        self.cookie(
            &self.step.cookie_name,
            self.exchange.request.path.cookie_path(),
        )
    }

    /// Returns the absolute URL of a path on the request's host. A relative one that starts with `//` would name another host.
    pub(super) fn url(&self, path: &str) -> String {
        let request = &self.exchange.request;
        format!("{}://{}{path}", request.client_scheme(), request.host())
    }

    /// Returns the callback's whole path.
    pub(super) fn callback_path(&self) -> String {
        let base = self.exchange.request.path.context_path();
        format!("{}{}", base.trim_end_matches('/'), self.step.callback_path)
    }

    /// Returns the path with the query, as the client has sent them.
    pub(super) fn target(&self) -> &str {
        self.exchange.request.path.uri()
    }

    /// Makes the browser repeat its request, after it has stored `cookies`.
    pub(super) fn repeat(&self, cookies: Vec<HeaderValue>) -> Handled {
        respond(
            StatusCode::TEMPORARY_REDIRECT,
            Some(&self.url(self.target())),
            cookies,
        )
    }

    /// A secret without a value is an error, and does not make the client a public one.
    pub(super) fn client_secret(&self) -> Result<Option<String>, String> {
        let secret = self.step.client_secret.as_ref();
        let secret = secret.map(|secret| required_text(secret, self.exchange));
        secret
            .transpose()
            .map_err(|cause| format!("clientSecret: {cause}"))
    }

    pub(super) async fn tokens(&self, grant: &[(&str, &str)]) -> Result<Tokens, TokenError> {
        let secret = self.client_secret().map_err(TokenError::Failed)?;
        let client = Client {
            id: &self.step.client_id,
            secret: secret.as_deref(),
            authentication: self.step.client_authentication,
        };
        self.step
            .provider
            .tokens(client, grant, self.services)
            .await
    }
}
