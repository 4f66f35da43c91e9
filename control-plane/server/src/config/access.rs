//! The settings of logins, of the rate limit of admin calls, and of the audit log.

use std::{num::NonZeroU32, path::PathBuf, time::Duration};

use serde::Deserialize;
use tidegate_control_admin_core::audit_settings::AuditSettings;
use tidegate_control_admin_identity::login::{
    ClaimMapping, ClaimRule, LoginSettings, OidcLogin, OidcUsers,
};
use tidegate_control_oidc::{Provider, Settings};
use tidegate_input::read_text;

use super::{error::ConfigError, raw::RawConfig};

const AUDIT_RETENTION: Duration = Duration::from_secs(365 * 86_400);
const AUDIT_MAX_MIB: u32 = 256;
/// Default login attempts per minute for one user name.
const LOGIN_RATE_LIMIT: u32 = 10;

/// The section `[oidc]` of the file.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawOidc {
    issuer: String,
    client_id: String,
    client_secret_file: Option<PathBuf>,
    ca_file: Option<PathBuf>,
    scopes: Option<Vec<String>>,
    name_claim: Option<String>,
    allow: Option<Vec<ClaimRule>>,
    #[serde(default)]
    other_audiences: Vec<String>,
    #[serde(default)]
    mappings: Vec<ClaimMapping>,
}

/// Validated access settings.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Access {
    pub audit: AuditSettings,
    /// Attempts per minute for one user name from one address.
    login_rate_limit: NonZeroU32,
    accepts_passwords: bool,
    pub token_ttl_max: Option<Duration>,
    /// Calls per second of one caller.
    pub admin_rate_limit: Option<NonZeroU32>,
    oidc: Option<(Settings, OidcUsers)>,
}

impl Access {
    pub(super) fn validate(raw: &RawConfig) -> Result<Self, ConfigError> {
        let duration = |setting, text: &Option<String>| {
            let parsed = text.as_deref().map(humantime::parse_duration).transpose();
            parsed.map_err(|error| ConfigError::Invalid {
                setting,
                reason: error.to_string(),
            })
        };
        let retention = duration("audit-retention", &raw.audit_retention)?;
        let positive = |setting, value| {
            NonZeroU32::new(value).ok_or(ConfigError::Invalid {
                setting,
                reason: "must be at least 1".to_owned(),
            })
        };
        let audit_mib = positive("audit-max-mib", raw.audit_max_mib.unwrap_or(AUDIT_MAX_MIB))?;
        let access = Self {
            audit: AuditSettings {
                retention: retention.unwrap_or(AUDIT_RETENTION),
                bytes_max: u64::from(audit_mib.get()) << 20,
            },
            login_rate_limit: positive(
                "login-rate-limit",
                raw.login_rate_limit.unwrap_or(LOGIN_RATE_LIMIT),
            )?,
            admin_rate_limit: raw.admin_rate_limit.and_then(NonZeroU32::new),
            accepts_passwords: raw.password_login.unwrap_or(true),
            token_ttl_max: duration("token-max-ttl", &raw.token_max_ttl)?
                .filter(|ttl| !ttl.is_zero()),
            oidc: raw.oidc.clone().map(read_oidc).transpose()?,
        };
        access.oidc_login()?;
        Ok(access)
    }

    /// Returns how users log in.
    pub(crate) fn login(&self) -> Result<LoginSettings, ConfigError> {
        Ok(LoginSettings {
            rate_limit: self.login_rate_limit,
            accepts_passwords: self.accepts_passwords,
            oidc: self.oidc_login()?,
        })
    }

    /// Creates the client of the OpenID provider, which connects only at the first login.
    fn oidc_login(&self) -> Result<Option<OidcLogin>, ConfigError> {
        let Some((settings, users)) = self.oidc.clone() else {
            return Ok(None);
        };
        let provider = Provider::new(settings).map_err(|error| {
            let setting = match error.setting {
                "issuer" => "oidc.issuer",
                "client_id" => "oidc.client-id",
                "client_secret" => "oidc.client-secret-file",
                "scopes" => "oidc.scopes",
                _ => "oidc.ca-file",
            };
            ConfigError::Invalid {
                setting,
                reason: error.reason,
            }
        })?;
        Ok(Some(OidcLogin { provider, users }))
    }

    /// Returns these settings as lines of TOML.
    pub(super) fn describe(&self) -> String {
        let retention = humantime::format_duration(self.audit.retention);
        let (mib, logins) = (self.audit.bytes_max >> 20, self.login_rate_limit);
        let calls = self.admin_rate_limit.map_or(0, NonZeroU32::get);
        let oidc = self
            .oidc
            .iter()
            .map(|(settings, _)| ["# oidc: ", &settings.issuer, "\n"].concat());
        let own = format!(
            "audit-retention = \"{retention}\"\naudit-max-mib = {mib}\nlogin-rate-limit = {logins}\nadmin-rate-limit = {calls}\n"
        );
        let ttl = humantime::format_duration(self.token_ttl_max.unwrap_or_default());
        let logins = format!(
            "password-login = {}\ntoken-max-ttl = \"{ttl}\"\n",
            self.accepts_passwords
        );
        [own, logins].into_iter().chain(oidc).collect()
    }
}

fn read_oidc(raw: RawOidc) -> Result<(Settings, OidcUsers), ConfigError> {
    let secret = raw
        .client_secret_file
        .as_deref()
        .map(read_text)
        .transpose()?;
    let settings = Settings {
        issuer: raw.issuer,
        client_id: raw.client_id,
        other_audiences: raw.other_audiences,
        client_secret: secret.map(|secret| secret.trim().to_owned()),
        authorities: raw.ca_file.as_deref().map(read_text).transpose()?,
        scopes: raw
            .scopes
            .unwrap_or_else(|| vec!["profile".to_owned(), "email".to_owned()]),
    };
    let name_claim = raw
        .name_claim
        .unwrap_or_else(|| "preferred_username".to_owned());
    Ok((
        settings,
        OidcUsers {
            name_claim,
            allow: raw.allow,
            mappings: raw.mappings,
        },
    ))
}
