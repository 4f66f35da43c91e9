//! The settings of a `kafka` endpoint.

use super::server::{TextField, read_ssl};
use crate::api::fields::{
    kafka_address, kafka_connection, kafka_consumer, kafka_producer, kafka_sasl, kafka_security,
    mechanism,
};
use crate::{
    api::{
        KafkaSasl, PasswordMechanism, SslOptions,
        kafka_configuration::{SecurityProtocol, read_bootstrap_servers},
    },
    read::{JsonCursor, Label},
};
use serde::{Deserialize, Serialize};

/// The settings of a `kafka` endpoint.
#[derive(Clone, Debug, PartialEq)]
pub struct KafkaOptions {
    /// Comma-separated addresses; see [`bootstrap_servers`](crate::api::bootstrap_servers).
    pub bootstrap_servers: TextField,
    /// TLS verification and client certificate; `None` without TLS.
    pub tls: Option<SslOptions>,
    /// The login, unless `jaas` describes it.
    pub sasl: KafkaSasl,
    /// The login as a JAAS entry; see [`jaas_credentials`].
    pub jaas: Option<(PasswordMechanism, TextField)>,
    /// A regular expression for the topics to subscribe to, if none is named.
    pub topic_pattern: Option<TextField>,
    /// Where a group without committed offsets starts.
    pub offset_reset: OffsetReset,
    /// Which records of transactions are read.
    pub isolation_level: IsolationLevel,
    /// Who shares a consumer group; `None` for the default of the API.
    pub group_scope: Option<GroupScope>,
    /// Whether message IDs are in base64.
    pub encodes_ids: bool,
    /// Whether a missing topic is an error at once, instead of being created by the broker.
    pub checks_topics: bool,
    /// Whether the five bytes that name a schema in Confluent's format are removed.
    pub removes_confluent_header: bool,
    /// The compression of published batches, as Kafka names it.
    pub compression: &'static str,
}

/// Where a consumer starts in a partition without a committed offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OffsetReset {
    /// At the oldest record.
    Earliest,
    /// After the newest record.
    #[default]
    Latest,
    /// Nowhere: it fails.
    None,
}

/// Which records of transactions a consumer reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IsolationLevel {
    /// All, as soon as they are written.
    #[default]
    ReadUncommitted,
    /// Those of committed transactions.
    ReadCommitted,
}

impl Label for IsolationLevel {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("read_uncommitted", Self::ReadUncommitted),
        ("read_committed", Self::ReadCommitted),
    ];
}

/// Which requests with the same client identifier share a consumer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum GroupScope {
    /// Those to one API.
    Api,
    /// Those to all APIs with this scope.
    Client,
}

impl Label for GroupScope {
    const LABELS: &'static [(&'static str, Self)] = &[("api", Self::Api), ("client", Self::Client)];
}

impl Label for OffsetReset {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("earliest", Self::Earliest),
        ("latest", Self::Latest),
        ("none", Self::None),
    ];
}

impl OffsetReset {
    /// Returns the value with this name, in any case.
    pub fn parse(name: &str) -> Option<Self> {
        Self::from_label(name)
    }
}

impl Label for PasswordMechanism {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("PLAIN", Self::Plain),
        ("SCRAM-SHA-256", Self::ScramSha256),
        ("SCRAM-SHA-512", Self::ScramSha512),
    ];
}

#[derive(Clone, Copy, PartialEq)]
struct Compression(&'static str);

impl Label for Compression {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("none", Self("none")),
        ("gzip", Self("gzip")),
        ("snappy", Self("snappy")),
        ("lz4", Self("lz4")),
        ("zstd", Self("zstd")),
    ];
}

impl KafkaOptions {
    pub(super) fn read(own: &JsonCursor<'_>, shared: &JsonCursor<'_>) -> Self {
        let (security, consumer) = (
            shared.part(&kafka_connection::security),
            shared.part(&kafka_connection::consumer),
        );
        let protocol = security.label(&kafka_security::protocol, SecurityProtocol::default());
        let sasl = security.part(&kafka_security::sasl);
        let has_jaas = sasl.field(&kafka_sasl::mechanism).is_none()
            && sasl.field(&kafka_sasl::saslMechanism).is_some();
        Self {
            bootstrap_servers: TextField {
                path: own.path_of(&kafka_address::bootstrapServers),
                source: crate::Secret::new(read_bootstrap_servers(own)),
            },
            tls: protocol.uses_tls().then(|| read_ssl(&security)),
            sasl: if protocol.uses_sasl() && !has_jaas {
                read_sasl(&security)
            } else {
                KafkaSasl::None
            },
            jaas: (protocol.uses_sasl() && has_jaas).then(|| read_jaas(&sasl)),
            topic_pattern: TextField::optional(&consumer, &kafka_consumer::topicPattern)
                .or_else(|| TextField::optional(&consumer, "topics.pattern")),
            offset_reset: consumer.label(&kafka_consumer::autoOffsetReset, OffsetReset::default()),
            isolation_level: consumer
                .label(&kafka_consumer::isolationLevel, IsolationLevel::default()),
            group_scope: consumer.optional_label(&kafka_consumer::groupScope),
            encodes_ids: consumer.is_set(kafka_consumer::encodeMessageId),
            checks_topics: consumer.is_set(kafka_consumer::checkTopicExistence),
            removes_confluent_header: consumer.is_set(kafka_consumer::removeConfluentHeader),
            compression: shared
                .part(&kafka_connection::producer)
                .label(&kafka_producer::compressionType, Compression("none"))
                .0,
        }
    }
}

fn read_sasl(security: &JsonCursor<'_>) -> KafkaSasl {
    let sasl = KafkaSasl::read(security);
    if matches!(sasl, KafkaSasl::DelegateToBroker | KafkaSasl::Other(_))
        && let Some(at) = security
            .part(&kafka_security::sasl)
            .part(&kafka_sasl::mechanism)
            .field(&mechanism::r#type)
    {
        at.fail("PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, OAUTHBEARER_TOKEN, or AWS_MSK_IAM with an accessKey");
    }
    sasl
}

fn read_jaas(sasl: &JsonCursor<'_>) -> (PasswordMechanism, TextField) {
    let jaas = TextField::required(sasl, &kafka_sasl::saslJaasConfig);
    if jaas
        .literal()
        .is_some_and(|text| jaas_credentials(text).is_none())
        && let Some(at) = sasl.field(&kafka_sasl::saslJaasConfig)
    {
        at.fail("a login module with a username and a password");
    }
    (
        sasl.label(&kafka_sasl::saslMechanism, PasswordMechanism::Plain),
        jaas,
    )
}

/// Returns the user name and the password of a JAAS entry such as `Module required username="a" password="b";`.
pub fn jaas_credentials(entry: &str) -> Option<(String, String)> {
    let (mut username, mut password) = (None, None);
    let mut rest = entry;
    while let Some((before, after)) = rest.split_once('=') {
        let (value, after) = jaas_value(after.trim_start())?;
        match before.split_whitespace().last()? {
            "username" => username = Some(value),
            "password" => password = Some(value),
            _ => {}
        }
        rest = after;
    }
    username.zip(password)
}

/// Splits off a word, or a text in quotes with backslash escapes.
fn jaas_value(text: &str) -> Option<(String, &str)> {
    let mut characters = text.chars();
    let Some(quote @ ('"' | '\'')) = characters.next() else {
        let end = text.find(|character: char| character.is_whitespace() || character == ';');
        let (word, rest) = text.split_at(end.unwrap_or(text.len()));
        return Some((word.to_owned(), rest));
    };
    let mut value = String::new();
    loop {
        match characters.next()? {
            '\\' => value.push(characters.next()?),
            character if character == quote => return Some((value, characters.as_str())),
            character => value.push(character),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::jaas_credentials;

    #[test]
    fn reads_the_credentials_of_a_jaas_entry() {
        for (entry, password) in [
            (r#"a.Module required username="ann" password="x";"#, "x"),
            (
                "a.Module required\r\n password = 'a=b; c'\r\n username=ann;",
                "a=b; c",
            ),
            (
                r#"a.Module required username="ann" password="a\" username=\"b";"#,
                r#"a" username="b"#,
            ),
        ] {
            assert_eq!(
                jaas_credentials(entry),
                Some(("ann".to_owned(), password.to_owned())),
                "{entry}"
            );
        }
        for entry in [
            "",
            "a.Module required username=ann;",
            r#"a.Module required username="ann" password="x"#,
        ] {
            assert_eq!(jaas_credentials(entry), None, "{entry}");
        }
    }
}
