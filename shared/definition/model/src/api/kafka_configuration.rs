//! The typed configuration of a `native-kafka` endpoint. Source: Gravitee APIM 4.6.

use super::fields::{
    kafka_address, mechanism, native_kafka_connection, native_kafka_sasl, native_kafka_security,
};
use super::{
    Endpoint, EndpointGroup, SslOptions,
    kafka_oauth::{SaslExtension, read_extensions, read_scopes},
};
use crate::{
    limits,
    read::{JsonCursor, Label},
    secret::Secret,
    violation::Violation,
};

/// The connector of native Kafka APIs.
pub const NATIVE_KAFKA: &str = "native-kafka";

/// Default broker port.
const DEFAULT_PORT: u16 = 9092;
/// Maximum number of bootstrap servers.
const SERVERS_MAX: usize = 64;

/// Connection and authentication settings for a Kafka cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct KafkaEndpointConfiguration {
    /// Comma-separated `host:port` bootstrap servers. May contain expressions, which are evaluated
    /// once at activation. See [`bootstrap_servers`].
    pub bootstrap_servers: String,
    /// TLS verification and client certificate; `None` without TLS.
    pub tls: Option<SslOptions>,
    /// SASL settings.
    pub sasl: KafkaSasl,
}

/// How the edge authenticates to a Kafka cluster. Strings may contain expressions about the client
/// that a connection serves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KafkaSasl {
    /// No SASL: anonymous or by client certificate.
    #[default]
    None,
    /// With a password, by one of several mechanisms.
    Password {
        /// The SASL mechanism.
        mechanism: PasswordMechanism,
        /// Name of the user.
        username: String,
        /// Password of the user.
        password: Secret<String>,
    },
    /// With a token of an authorisation server, by client credentials (RFC 6749 §4.4).
    OAuthBearer {
        /// The token endpoint.
        token_url: String,
        /// OAuth client ID.
        client_id: String,
        /// OAuth client secret.
        client_secret: Secret<String>,
        /// Space-separated scopes to request.
        scope: Option<String>,
        /// Comma-separated scopes, as Gravitee writes them. Used if `scope` is absent.
        scopes: Option<String>,
        /// Sent to brokers beside the token.
        extensions: Vec<SaslExtension>,
    },
    /// With a given token.
    OAuthBearerToken {
        /// The token.
        token: Secret<String>,
        /// Sent to brokers beside the token.
        extensions: Vec<SaslExtension>,
    },
    /// AWS MSK IAM, with a signed request.
    AwsMskIam {
        /// Access key ID.
        access_key: String,
        /// Secret access key.
        secret_key: Secret<String>,
        /// Session token of temporary credentials.
        session_token: Option<Secret<String>>,
        /// AWS region; if absent, derived from the broker host names.
        region: Option<String>,
    },
    /// Clients authenticate directly to the brokers.
    DelegateToBroker,
    /// An unsupported mechanism: stored, but not deployable.
    Other(UnsupportedMechanism),
}

/// A password-based SASL mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PasswordMechanism {
    /// `PLAIN`.
    Plain,
    /// `SCRAM-SHA-256`.
    ScramSha256,
    /// `SCRAM-SHA-512`.
    ScramSha512,
}

/// A SASL mechanism that definitions may specify but edges do not support.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnsupportedMechanism {
    /// `GSSAPI`: Kerberos.
    Gssapi,
    /// `AWS_MSK_IAM` without an access key: edges have no AWS credentials of their own.
    AwsMskIam,
}

/// SASL mechanism names as written in a definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mechanism {
    None,
    Password(PasswordMechanism),
    OAuthBearer,
    OAuthBearerToken,
    DelegateToBroker,
    Other(UnsupportedMechanism),
}

impl Label for Mechanism {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("NONE", Self::None),
        ("PLAIN", Self::Password(PasswordMechanism::Plain)),
        (
            "SCRAM-SHA-256",
            Self::Password(PasswordMechanism::ScramSha256),
        ),
        (
            "SCRAM-SHA-512",
            Self::Password(PasswordMechanism::ScramSha512),
        ),
        ("OAUTHBEARER", Self::OAuthBearer),
        ("OAUTHBEARER_TOKEN", Self::OAuthBearerToken),
        ("DELEGATE_TO_BROKER", Self::DelegateToBroker),
        ("GSSAPI", Self::Other(UnsupportedMechanism::Gssapi)),
        ("AWS_MSK_IAM", Self::Other(UnsupportedMechanism::AwsMskIam)),
    ];
}

impl UnsupportedMechanism {
    /// Returns the name used in definitions.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        Mechanism::Other(self).label()
    }
}

/// The Kafka security protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SecurityProtocol {
    #[default]
    Plaintext,
    SaslPlaintext,
    Ssl,
    SaslSsl,
}

impl SecurityProtocol {
    pub(super) fn uses_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    pub(super) fn uses_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }
}

impl Label for SecurityProtocol {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("PLAINTEXT", Self::Plaintext),
        ("SASL_PLAINTEXT", Self::SaslPlaintext),
        ("SSL", Self::Ssl),
        ("SASL_SSL", Self::SaslSsl),
    ];
}

impl Endpoint {
    /// Parses the configuration of a `native-kafka` endpoint, applying defaults.
    ///
    /// # Errors
    /// Returns all violations, with paths relative to the endpoint (or to its group for inherited
    /// parts).
    pub fn kafka_configuration(
        &self,
        group: &EndpointGroup,
    ) -> Result<KafkaEndpointConfiguration, Vec<Violation>> {
        self.read_configuration(group, KafkaEndpointConfiguration::read)
    }
}

impl KafkaEndpointConfiguration {
    fn read(own: &JsonCursor<'_>, shared: &JsonCursor<'_>) -> Self {
        let bootstrap_servers = read_bootstrap_servers(own);
        let security = shared.part(&native_kafka_connection::security);
        let protocol = security.label(
            &native_kafka_security::protocol,
            SecurityProtocol::default(),
        );
        Self {
            bootstrap_servers,
            tls: protocol
                .uses_tls()
                .then(|| SslOptions::read(&security.part(&native_kafka_security::ssl))),
            sasl: if protocol.uses_sasl() {
                KafkaSasl::read(&security)
            } else {
                KafkaSasl::None
            },
        }
    }
}

/// Reads `bootstrapServers`, and checks it unless it has expressions.
pub(super) fn read_bootstrap_servers(own: &JsonCursor<'_>) -> String {
    let text = own.required_text(&kafka_address::bootstrapServers, limits::LONG_TEXT);
    let is_literal = !text.is_empty() && !text.contains("{#");
    if is_literal
        && let Err(expected) = bootstrap_servers(&text)
        && let Some(at) = own.field(&kafka_address::bootstrapServers)
    {
        at.fail(expected);
    }
    text
}

impl KafkaSasl {
    pub(super) fn read(security: &JsonCursor<'_>) -> Self {
        let Some(sasl) = part(security, &native_kafka_security::sasl) else {
            security.missing(
                &native_kafka_security::sasl,
                "an object with a mechanism, for a protocol with SASL",
            );
            return Self::None;
        };
        let Some(at) = part(&sasl, &native_kafka_sasl::mechanism) else {
            sasl.missing(
                &native_kafka_sasl::mechanism,
                "an object with the type of a mechanism",
            );
            return Self::None;
        };
        let secret = |name| Secret::new(at.required_text(name, limits::LONG_TEXT));
        match at.label(&mechanism::r#type, Mechanism::None) {
            Mechanism::None => Self::None,
            Mechanism::Password(mechanism) => Self::Password {
                mechanism,
                username: at.required_text(&mechanism::username, limits::LONG_TEXT),
                password: secret(&mechanism::password),
            },
            Mechanism::OAuthBearer => Self::OAuthBearer {
                token_url: at.required_text(&mechanism::tokenUrl, limits::URL),
                client_id: at.required_text(&mechanism::clientId, limits::LONG_TEXT),
                client_secret: secret(&mechanism::clientSecret),
                scope: at.text(&mechanism::scope, limits::LONG_TEXT),
                scopes: read_scopes(&at),
                extensions: read_extensions(&at),
            },
            Mechanism::OAuthBearerToken => Self::OAuthBearerToken {
                token: secret(&mechanism::token),
                extensions: read_extensions(&at),
            },
            Mechanism::DelegateToBroker => Self::DelegateToBroker,
            Mechanism::Other(UnsupportedMechanism::AwsMskIam)
                if at.field(&mechanism::accessKey).is_some() =>
            {
                Self::AwsMskIam {
                    access_key: at.required_text(&mechanism::accessKey, limits::LONG_TEXT),
                    secret_key: secret(&mechanism::secretKey),
                    session_token: at
                        .text(&mechanism::sessionToken, limits::LONG_TEXT)
                        .map(Secret::new),
                    region: at.text(&mechanism::region, limits::SHORT_TEXT),
                }
            }
            Mechanism::Other(mechanism) => Self::Other(mechanism),
        }
    }
}

/// Parses addresses such as `kafka-1:9092, [::1]:9093`. The default port is 9092.
///
/// # Errors
/// Returns a description of the expected format.
pub fn bootstrap_servers(text: &str) -> Result<Vec<(String, u16)>, String> {
    let expected = || "addresses such as kafka-1:9092, with commas between them".to_owned();
    let servers: Option<Vec<_>> = text.split(',').map(|one| server(one.trim())).collect();
    let servers = servers.ok_or_else(expected)?;
    if servers.len() > SERVERS_MAX {
        return Err(format!("at most {SERVERS_MAX} addresses"));
    }
    Ok(servers)
}

fn server(text: &str) -> Option<(String, u16)> {
    let (host, port) = match text.rsplit_once(':') {
        // An IPv6 address without a port ends in a bracket.
        Some((host, port)) if !port.ends_with(']') => (host, port.parse().ok()?),
        _ => (text, DEFAULT_PORT),
    };
    let is_bracketed = host.starts_with('[') && host.ends_with(']');
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let is_host_byte =
        |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
    let is_host = if is_bracketed {
        host.parse::<std::net::Ipv6Addr>().is_ok()
    } else {
        host.bytes().all(is_host_byte)
    };
    (is_host && !host.is_empty() && port > 0).then(|| (host.to_owned(), port))
}

fn part<'a>(at: &JsonCursor<'a>, name: &str) -> Option<JsonCursor<'a>> {
    at.field(name).filter(|part| part.fields().is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bootstrap_servers_are_hosts_with_ports() {
        let read = bootstrap_servers("kafka-1:9093, broker_2.local,[::1]:19092").unwrap();
        let read: Vec<_> = read
            .iter()
            .map(|(host, port)| (host.as_str(), *port))
            .collect();
        assert_eq!(
            read,
            [("kafka-1", 9093), ("broker_2.local", 9092), ("::1", 19092)]
        );
        for wrong in [
            "",
            "a,",
            "a:0",
            "a:b",
            "a:99999",
            "http://a:1",
            "a b:1",
            "::1:1",
            "[x]:1",
        ] {
            assert!(bootstrap_servers(wrong).is_err(), "{wrong}");
        }
    }
}
