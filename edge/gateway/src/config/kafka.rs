//! Where Kafka clients connect, and what they call APIs and brokers.

use std::{net::SocketAddr, time::Duration};

use tidegate_edge_kafka::{Front, KafkaLimits, Naming};

use super::{
    RawConfig, Server,
    error::{ConfigError, invalid},
    listen::address,
    load::duration,
};

/// What clients call an API and a broker unless told otherwise.
pub(super) const API_NAME: &str = "{host}";
pub(super) const BROKER_NAME: &str = "broker-{id}-{host}";

/// Where Kafka clients connect, and what they call the APIs.
#[derive(Debug, Clone, Default)]
pub(crate) struct KafkaListen {
    /// For those with TLS.
    pub(crate) tls: Option<SocketAddr>,
    pub(crate) front: Front,
    /// The host that those without TLS are told.
    pub(crate) plain_host: Option<String>,
    /// Time after which clients have to authenticate again.
    pub(crate) session_lifetime: Option<Duration>,
    /// Time for which connections go on under old rules.
    pub(crate) keep_time: Duration,
    pub(crate) connections_max: usize,
}

impl KafkaListen {
    /// Checks the settings; `server` is for clients with TLS.
    pub(super) fn read(raw: &RawConfig, server: Option<Server>) -> Result<Self, ConfigError> {
        let plain = raw.kafka_plain.as_deref();
        let domain = raw
            .kafka_domain
            .as_deref()
            .map(|domain| format!(".{domain}"));
        let domain = domain.unwrap_or_default();
        let pattern = |given: &Option<String>, usual: &str| {
            let pattern = given.as_deref().unwrap_or(usual);
            format!("{pattern}{domain}")
        };
        let (api, broker) = (
            pattern(&raw.kafka_api_name, API_NAME),
            pattern(&raw.kafka_broker_name, BROKER_NAME),
        );
        let connections_max = raw.kafka_connections_max;
        if connections_max == Some(0) {
            return Err(invalid("kafka-connections-max", "0", "at least 1"));
        }
        Ok(Self {
            tls: server.as_ref().map(|server| server.address),
            front: Front {
                has_names: server.is_some(),
                id: server.map_or_else(|| "kafka".to_owned(), |server| server.id),
                naming: Naming::new(&api, &broker)?,
                plain: plain.map(|text| address("kafka-plain", text)).transpose()?,
            },
            plain_host: raw.kafka_plain_host.clone(),
            session_lifetime: duration("kafka-session", raw.kafka_session.as_deref())?,
            keep_time: duration("kafka-keep", raw.kafka_keep.as_deref())?.unwrap_or_default(),
            connections_max: connections_max.unwrap_or(KafkaLimits::default().connections_max),
        })
    }

    /// Whether any Kafka client can connect.
    pub(crate) fn is_open(&self) -> bool {
        self.tls.is_some() || self.front.plain.is_some()
    }
}
