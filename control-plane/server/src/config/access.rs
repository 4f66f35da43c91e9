//! The settings of logins, of the rate limit of admin calls, and of the audit log.

use std::{num::NonZeroU32, path::PathBuf, time::Duration};

use serde::Deserialize;
use tidegate_control_admin_core::audit_settings::AuditSettings;
use tidegate_control_admin_users::login::{
    ClaimMapping, ClaimRule, LoginSettings, OidcLogin, OidcUsers,
};
use tidegate_control_oidc::{Provider, Settings};
use tidegate_input::read_text;
use tidegate_telemetry::reload::Reloadable;

use super::{error::ConfigError, raw::RawConfig};

/// The section `[oidc]` of the file.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawOidc {
    pub(super) issuer: String,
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
    registration_rate_limit: NonZeroU32,
    accepts_passwords: bool,
    pub token_ttl_max: Option<Duration>,
    /// Calls per second of one caller.
    pub admin_rate_limit: Option<NonZeroU32>,
    pub(super) oidc: Option<OidcLogin>,
}

impl Access {
    pub(super) fn validate(raw: &RawConfig) -> Result<Self, ConfigError> {
        let duration = |setting, text: String| {
            humantime::parse_duration(&text).map_err(|error| ConfigError::Invalid {
                setting,
                reason: error.to_string(),
            })
        };
        Ok(Self {
            audit: AuditSettings {
                retention: duration("audit-retention", raw.audit_retention())?,
                bytes_max: u64::from(raw.audit_max_mib()) << 20,
            },
            login_rate_limit: NonZeroU32::new(raw.login_rate_limit()).unwrap_or(NonZeroU32::MIN),
            registration_rate_limit: NonZeroU32::new(raw.registration_rate_limit())
                .unwrap_or(NonZeroU32::MIN),
            admin_rate_limit: NonZeroU32::new(raw.admin_rate_limit()),
            accepts_passwords: raw.password_login(),
            token_ttl_max: Some(duration("token-max-ttl", raw.token_max_ttl())?)
                .filter(|ttl| !ttl.is_zero()),
            oidc: raw.oidc.clone().map(read_oidc).transpose()?,
        })
    }

    /// Returns how users log in.
    pub(crate) fn login(&self) -> LoginSettings {
        LoginSettings {
            rate_limit: self.login_rate_limit,
            registration_rate_limit: self.registration_rate_limit,
            accepts_passwords: self.accepts_passwords,
            oidc: self.oidc.clone(),
        }
    }
}

/// Creates the client of the OpenID provider, which connects only at the first login.
pub(super) fn read_oidc(raw: RawOidc) -> Result<OidcLogin, ConfigError> {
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
    let allow = raw.allow.ok_or_else(|| ConfigError::Invalid {
        setting: "oidc.allow",
        reason: "expected rules such as [{ claim = \"groups\", value = \"staff\" }], or \
                 [{ claim = \"sub\", value = \"*\" }] for everyone with an account at the provider"
            .to_owned(),
    })?;
    Ok(OidcLogin {
        provider: Reloadable::new(provider),
        users: OidcUsers {
            name_claim,
            allow,
            mappings: raw.mappings,
        },
    })
}
