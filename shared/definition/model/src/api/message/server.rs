//! The address of a broker and the credentials for it.

use serde_json::Value;

use crate::api::fields::{
    broker_login, broker_security, rabbitmq_address, rabbitmq_connection, solace_address,
};
use crate::{Secret, api::SslOptions, limits, read::JsonCursor};

/// Older names of the fields of a store, with the current ones. `key` and `certificateChain` hold PEM.
const STORE_FIELDS: [(&str, &str); 4] = [
    ("location", "path"),
    ("certificates", "content"),
    ("certificateChain", "certContent"),
    ("key", "keyContent"),
];

/// A field that may hold expressions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextField {
    /// Its path in the definition.
    pub path: String,
    /// Its text, which may be a credential.
    pub source: Secret<String>,
}

/// A broker other than Kafka.
#[derive(Clone, Debug, PartialEq)]
pub struct BrokerServer {
    /// Its host; for Solace, its URL.
    pub address: TextField,
    /// Its port; `None` or -1 for the protocol's.
    pub port: Option<TextField>,
    /// RabbitMQ's virtual host, or Solace's VPN.
    pub virtual_host: Option<TextField>,
    /// The user name, if the edge logs in.
    pub username: Option<TextField>,
    /// The password.
    pub password: Option<TextField>,
    /// Its TLS settings, if it has any.
    pub ssl: Option<SslOptions>,
}

impl TextField {
    /// Reads a text; a blank one is absent.
    pub(super) fn of(at: &JsonCursor<'_>) -> Option<Self> {
        let source = at
            .as_text(limits::LONG_TEXT)
            .filter(|text| !text.trim().is_empty())?;
        Some(Self {
            path: at.path().to_owned(),
            source: Secret::new(source),
        })
    }

    pub(super) fn optional(parent: &JsonCursor<'_>, name: &str) -> Option<Self> {
        Self::of(&parent.field(name)?)
    }

    pub(super) fn required(parent: &JsonCursor<'_>, name: &str) -> Self {
        Self {
            path: parent.path_of(name),
            source: Secret::new(parent.required_text(name, limits::LONG_TEXT)),
        }
    }

    /// Returns the text if it has no expression.
    pub fn literal(&self) -> Option<&str> {
        Some(self.source.expose().as_str()).filter(|text| !text.contains('{'))
    }
}

impl BrokerServer {
    pub(super) fn at_host(own: &JsonCursor<'_>, shared: &JsonCursor<'_>) -> Self {
        let port = TextField::optional(own, &rabbitmq_address::serverPort);
        if port.as_ref().is_some_and(|port| port.literal().is_some()) {
            own.integer(&rabbitmq_address::serverPort, -1..=65_535, -1);
        }
        Self {
            port,
            virtual_host: TextField::optional(own, &rabbitmq_address::virtualHost),
            ..Self::secured(
                TextField::required(own, &rabbitmq_address::serverHost),
                shared,
            )
        }
    }

    pub(super) fn at_url(own: &JsonCursor<'_>, shared: &JsonCursor<'_>) -> Self {
        Self {
            virtual_host: TextField::optional(own, &solace_address::vpnName),
            ..Self::secured(TextField::required(own, &solace_address::url), shared)
        }
    }

    fn secured(address: TextField, shared: &JsonCursor<'_>) -> Self {
        let security = shared.part(&rabbitmq_connection::security);
        let auth = security.part(&broker_security::auth);
        Self {
            address,
            port: None,
            virtual_host: None,
            username: TextField::optional(&auth, &broker_login::username),
            password: TextField::optional(&auth, &broker_login::password),
            ssl: security
                .field(&broker_security::ssl)
                .map(|_| read_ssl(&security)),
        }
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = &TextField> {
        let optional = [
            &self.port,
            &self.virtual_host,
            &self.username,
            &self.password,
        ];
        optional.into_iter().flatten().chain([&self.address])
    }
}

/// Reads `security.ssl`, whose stores may have the older field names.
pub(super) fn read_ssl(security: &JsonCursor<'_>) -> SslOptions {
    let at = security.part(&broker_security::ssl);
    let mut ssl = at.value().clone();
    let stores = ssl
        .as_object_mut()
        .into_iter()
        .flat_map(|ssl| ssl.iter_mut());
    for (name, store) in stores.filter_map(|(name, store)| Some((name, store.as_object_mut()?))) {
        for (old, current) in STORE_FIELDS {
            if let Some(value) = store.remove(old) {
                store.entry(current).or_insert(value);
            }
        }
        // Kafka's clients take a PEM key store as one file, with both the key and the chain.
        if let Some(file) = store
            .get("path")
            .filter(|_| name.eq_ignore_ascii_case("keyStore"))
            .cloned()
        {
            for current in ["certPath", "keyPath"] {
                store.entry(current).or_insert_with(|| Value::clone(&file));
            }
        }
    }
    SslOptions::read(&at.replaced_by(&ssl))
}
