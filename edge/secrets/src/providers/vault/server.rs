//! Where Vault is, and how to connect to it. Only the settings decide; `VAULT_*` and proxy variables are ignored.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use reqwest::{Certificate, Identity, Url};
use tidegate_net::{Trust, http_client};

use super::{client::Client, credential};
use crate::{
    provider::ReadError,
    settings::{ProviderSettings, SettingError},
};

/// The validated connection settings.
#[derive(Clone, Debug)]
pub(super) struct Server {
    pub(super) address: Url,
    /// Without leading and trailing slashes.
    pub(super) namespace: Option<String>,
    pub(super) timeout: Duration,
    ca_file: Option<PathBuf>,
}

impl Server {
    pub(super) fn new(settings: &ProviderSettings) -> Result<Self, SettingError> {
        let server = Self {
            address: address(settings.address.as_deref())?,
            namespace: settings.namespace.as_deref().map(namespace).transpose()?,
            timeout: settings.timeout()?,
            ca_file: settings.ca_file.clone(),
        };
        if let Some(file) = &server.ca_file {
            if !server.is_tls() {
                return Err(SettingError::new("ca-file", "requires an https address"));
            }
            authorities(file).map_err(|problem| SettingError::new("ca-file", problem))?;
        }
        Ok(server)
    }

    pub(super) fn is_tls(&self) -> bool {
        self.address.scheme() == "https"
    }

    /// Returns a client without a token. It reads the CA certificates again, since they rotate.
    pub(super) async fn client(&self, identity: Option<Identity>) -> Result<Client, ReadError> {
        let server = self.clone();
        credential::blocking(move || Ok(Client::new(server.http(identity)?, &server))).await
    }

    fn http(&self, identity: Option<Identity>) -> Result<reqwest::Client, String> {
        let trust = match &self.ca_file {
            Some(file) => Trust::Only(authorities(file)?),
            None if self.is_tls() => Trust::System(Vec::new()),
            None => Trust::Only(Vec::new()),
        };
        let mut builder = http_client(trust).timeout(self.timeout);
        if let Some(identity) = identity {
            builder = builder.identity(identity);
        }
        let failed = |error| format!("cannot set up TLS: {}", super::response::cause(error));
        builder.build().map_err(failed)
    }
}

fn address(text: Option<&str>) -> Result<Url, SettingError> {
    let text = text.ok_or_else(|| SettingError::new("address", "required for the type vault"))?;
    let is_origin = |url: &Url| {
        matches!(url.scheme(), "http" | "https")
            && url.as_str() == format!("{}/", url.origin().ascii_serialization())
    };
    // The text is not repeated, because it may have a password.
    let problem = "expected http://HOST[:PORT] or https://HOST[:PORT], without a user or a path";
    let url = Url::parse(text).ok().filter(is_origin);
    url.ok_or_else(|| SettingError::new("address", problem))
}

fn namespace(text: &str) -> Result<String, SettingError> {
    let name = text.trim_matches('/');
    if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_graphic()) {
        let problem = format!("found {text:?}, expected a path of ASCII characters without spaces");
        return Err(SettingError::new("namespace", problem));
    }
    Ok(name.to_owned())
}

fn authorities(file: &Path) -> Result<Vec<Certificate>, String> {
    let certificates = Certificate::from_pem_bundle(credential::read_file(file)?.as_bytes());
    let certificates = certificates.ok().filter(|found| !found.is_empty());
    certificates.ok_or_else(|| format!("{}: expected PEM certificates", file.display()))
}
