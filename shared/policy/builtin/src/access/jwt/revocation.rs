//! Token revocation list, fetched from a URL, with one claim value per line.
//!
//! While the list cannot be fetched, the last one stays in use. If none was ever fetched, all
//! tokens are rejected, because their status is unknown.

use std::{collections::HashSet, sync::Arc};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::HeaderValue;
use tidegate_policy::{ConfigError, Failure, Services};

use super::{
    REVOKED_TOKEN,
    config::{ListSecurity, ListSecurityKind, RevocationConfig},
    jwks::{FetchSettings, call_options},
    token::Token,
    verifier::{invalid, unauthorized},
};
use crate::access::remote_cache::{FetchSpec, Source, parse_http_url};
use crate::support::environment::{EnvironmentFields, Field, PerEnvironment, with_placeholders};

const DEFAULT_CLAIM: &str = "jti";

const DEFAULT_REFRESH_SECONDS: u64 = 300;

/// Maximum list size in bytes, enough for several hundred thousand tokens.
const LIST_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// The list of revoked tokens.
#[derive(Debug)]
pub(super) struct Revocations {
    claim: String,
    refresh_after_ms: u64,
    list: Arc<Source<HashSet<String>>>,
}

impl Revocations {
    pub(super) fn compile(
        config: Option<&RevocationConfig>,
    ) -> Result<Option<PerEnvironment<Self>>, ConfigError> {
        let Some(config) = config.filter(|config| config.enabled == Some(true)) else {
            return Ok(None);
        };
        Self::new(&with_placeholders(config))?;
        PerEnvironment::compile(config.clone(), |config| Self::new(&config)).map(Some)
    }

    fn new(config: &RevocationConfig) -> Result<Self, ConfigError> {
        let text = config.revocation_list_url.as_deref().unwrap_or_default();
        let url = parse_http_url(text).ok_or_else(|| {
            let expected = "an absolute URL with http or https";
            let path = "revocationCheck.revocationListUrl";
            ConfigError::new(path, format!("{text:?}"), expected)
        })?;
        let options = call_options(&FetchSettings {
            connect_timeout: config.connect_timeout,
            request_timeout: config.request_timeout,
            follow_redirects: config.follow_redirects,
            use_system_proxy: config.use_system_proxy,
            response_bytes_max: LIST_BYTES_MAX,
        });
        let spec = Arc::new(FetchSpec {
            subject: "the list of revoked tokens",
            options: Arc::new(options),
            accept: "text/plain",
            authorization: config.auth.as_ref().map_or(Ok(None), authorization)?,
            locate: None,
            read: Box::new(|content| {
                let text = std::str::from_utf8(content).map_err(|error| error.to_string())?;
                let text = text.trim_start_matches('\u{feff}');
                let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
                Ok(lines.map(str::to_owned).collect())
            }),
        });
        let claim = config.revocation_claim.as_deref().map(str::trim);
        let claim = claim.filter(|claim| !claim.is_empty());
        let seconds = config.refresh_interval.unwrap_or(DEFAULT_REFRESH_SECONDS);
        Ok(Self {
            claim: claim.unwrap_or(DEFAULT_CLAIM).to_owned(),
            refresh_after_ms: seconds.saturating_mul(1000),
            list: Arc::new(Source::new(url, &spec)),
        })
    }

    /// Checks that a token is not on the list. A token without the claim passes.
    pub(super) async fn check(
        &self,
        token: &Token,
        services: &Services,
    ) -> Result<(), Box<Failure>> {
        let Some(value) = token.text_claim(&self.claim) else {
            return Ok(());
        };
        let now_ms = services.time_and_random.now_ms();
        let is_stale = self
            .list
            .latest()
            .as_ref()
            .map(|list| list.is_older_than(self.refresh_after_ms, now_ms));
        match is_stale {
            None => self.list.refresh(services).await,
            Some(true) => self.list.refresh_in_background(services),
            Some(false) => {}
        }
        match self.list.latest().as_ref() {
            Some(list) if list.value.contains(value.as_str()) => {
                Err(unauthorized(REVOKED_TOKEN, "on the list of revoked tokens"))
            }
            Some(_) => Ok(()),
            None => {
                let cause = self.list.cause();
                let cause = cause.unwrap_or_else(|| "not fetched yet".to_owned());
                let failure = invalid(format!("no list of revoked tokens: {cause}"));
                Err(Box::new(failure.temporary()))
            }
        }
    }
}

impl EnvironmentFields for RevocationConfig {
    fn fields(&mut self) -> Vec<Field<'_>> {
        let url = self.revocation_list_url.as_mut();
        let mut fields = vec![Field::new(
            "revocationCheck.revocationListUrl",
            url,
            "https://list.invalid",
        )];
        match &mut self.auth {
            Some(ListSecurity {
                kind: ListSecurityKind::Basic,
                basic: Some(user),
                ..
            }) => fields.extend([
                Field::new(
                    "revocationCheck.auth.basic.username",
                    user.username.as_mut(),
                    "",
                ),
                Field::new(
                    "revocationCheck.auth.basic.password",
                    user.password.as_mut(),
                    "",
                ),
            ]),
            Some(ListSecurity {
                kind: ListSecurityKind::Token,
                token: Some(token),
                ..
            }) => fields.push(Field::new(
                "revocationCheck.auth.token.value",
                token.value.as_mut(),
                "",
            )),
            _ => {}
        }
        fields
    }
}

/// Builds the `Authorization` header for fetching the list.
fn authorization(security: &ListSecurity) -> Result<Option<HeaderValue>, ConfigError> {
    let text = |text: &Option<String>| text.clone().unwrap_or_default();
    let (field, credentials) = match security.kind {
        ListSecurityKind::None => return Ok(None),
        ListSecurityKind::Basic => {
            let basic = security.basic.clone().unwrap_or_default();
            let pair = format!("{}:{}", text(&basic.username), text(&basic.password));
            ("basic", format!("Basic {}", STANDARD.encode(pair)))
        }
        ListSecurityKind::Token => {
            let token = security.token.clone().unwrap_or_default();
            ("token.value", format!("Bearer {}", text(&token.value)))
        }
    };
    let Ok(mut value) = HeaderValue::from_bytes(credentials.as_bytes()) else {
        let path = format!("revocationCheck.auth.{field}");
        // The text itself is a secret.
        return Err(ConfigError::new(path, "an invalid header value", "a token"));
    };
    value.set_sensitive(true);
    Ok(Some(value))
}
