//! The tables `[[secret-providers]]` of an edge's settings.

use std::{path::PathBuf, time::Duration};

use serde::{Deserialize, Serialize};

/// Shorter intervals would only load the provider.
const DURATION_MIN: Duration = Duration::from_millis(100);
const DURATION_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// The settings of one provider, not yet validated.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct ProviderSettings {
    /// The first segment of references to it; by default its type.
    pub id: Option<String>,
    /// `vault`, `kubernetes`, `file` or `env`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The environments whose APIs may use it; by default all.
    pub environments: Option<Vec<String>>,
    /// What APIs may read. An edge does not start without it.
    pub allow: Option<Vec<AllowRule>>,
    /// Time between reads of a secret without a lease.
    pub poll_interval: Option<String>,
    /// Time limit of one call.
    pub timeout: Option<String>,
    /// Vault: its URL.
    pub address: Option<String>,
    /// Vault: the namespace of all calls. Kubernetes: the namespace of paths that name none.
    pub namespace: Option<String>,
    /// Vault: the CA certificates to trust instead of the system's.
    pub ca_file: Option<PathBuf>,
    /// Vault: how the edge logs in.
    pub auth: Option<AuthSettings>,
    /// Kubernetes: a kubeconfig file; by default the pod's service account is used.
    pub kubeconfig: Option<PathBuf>,
    /// File: the directory that holds all secrets.
    pub directory: Option<PathBuf>,
    /// Environment: what the names of all readable variables start with.
    pub prefix: Option<String>,
}

/// Grants APIs the secrets under some paths.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct AllowRule {
    /// Path prefixes, matched by whole segments. `{api}` stands for the ID of the API, and `{group}` for the group
    /// that owns it.
    pub paths: Vec<String>,
    /// If present, only the APIs with one of these IDs.
    pub apis: Option<Vec<String>>,
    /// If present, only the APIs that one of these groups of users owns.
    pub groups: Option<Vec<String>>,
    /// If present, only the APIs with one of these sharding tags.
    pub tags: Option<Vec<String>>,
    /// If true, only the certificates that belong to the environment, and no API.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub certificates: bool,
}

/// How an edge logs in to Vault. A credential is given as text, as a `secret://` reference, or in a file.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct AuthSettings {
    /// `token`, `approle`, `userpass`, `kubernetes` or `cert`.
    pub method: String,
    /// Where the method is mounted; by default at its name.
    pub mount: Option<String>,
    /// Token: the token.
    pub token: Option<String>,
    /// Token: a file with the token. Kubernetes: a file with the service account's token.
    pub token_file: Option<PathBuf>,
    /// AppRole: the role ID.
    pub role_id: Option<String>,
    /// AppRole: the secret ID.
    pub secret_id: Option<String>,
    /// AppRole: a file with the secret ID.
    pub secret_id_file: Option<PathBuf>,
    /// Userpass: the user.
    pub username: Option<String>,
    /// Userpass: the password.
    pub password: Option<String>,
    /// Userpass: a file with the password.
    pub password_file: Option<PathBuf>,
    /// Kubernetes and certificate: the role.
    pub role: Option<String>,
    /// Certificate: the client certificate chain, PEM.
    pub cert_file: Option<PathBuf>,
    /// Certificate: its private key, PEM.
    pub key_file: Option<PathBuf>,
}

/// An invalid setting of a provider.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {problem}")]
pub struct SettingError {
    /// The setting, such as `auth.method`.
    pub field: String,
    /// What is wrong with it. Never contains a credential.
    pub problem: String,
}

impl SettingError {
    pub(crate) fn new(field: impl Into<String>, problem: impl std::fmt::Display) -> Self {
        Self {
            field: field.into(),
            problem: problem.to_string(),
        }
    }
}

impl std::fmt::Debug for AuthSettings {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("AuthSettings")
            .field("method", &self.method)
            .finish_non_exhaustive()
    }
}

impl ProviderSettings {
    pub(crate) fn poll_interval(&self) -> Result<Duration, SettingError> {
        duration(
            "poll-interval",
            self.poll_interval.as_deref().unwrap_or("30s"),
        )
    }

    pub(crate) fn timeout(&self) -> Result<Duration, SettingError> {
        duration("timeout", self.timeout.as_deref().unwrap_or("5s"))
    }

    /// Rejects the settings of other types than the one that takes `own`.
    pub(crate) fn accept_only(&self, own: &[&str]) -> Result<(), SettingError> {
        let given = [
            ("address", self.address.is_some()),
            ("namespace", self.namespace.is_some()),
            ("ca-file", self.ca_file.is_some()),
            ("auth", self.auth.is_some()),
            ("kubeconfig", self.kubeconfig.is_some()),
            ("directory", self.directory.is_some()),
            ("prefix", self.prefix.is_some()),
        ];
        let mut others = given.iter().filter(|(name, _)| !own.contains(name));
        match others.find(|(_, is_given)| *is_given) {
            Some((name, _)) => Err(SettingError::new(
                *name,
                format!("not a setting of the type {}", self.kind),
            )),
            None => Ok(()),
        }
    }
}

fn duration(field: &str, text: &str) -> Result<Duration, SettingError> {
    let parsed = humantime::parse_duration(text).ok();
    let parsed = parsed.filter(|time| (DURATION_MIN..=DURATION_MAX).contains(time));
    parsed.ok_or_else(|| {
        let problem = format!("found {text:?}, expected a duration from 100ms to 24h");
        SettingError::new(field, problem)
    })
}
