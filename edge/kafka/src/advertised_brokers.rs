//! The cluster as advertised to one connection: brokers have addresses of this edge.

use std::sync::Arc;

use tidegate_kafka_codec::Text;
use tidegate_kafka_rewrite as rewrite;

use crate::{
    naming::HostPatterns,
    routes::{KafkaApi, Ports},
};

/// Advertised addresses and metadata of the cluster behind an API.
#[derive(Debug)]
pub(crate) struct AdvertisedBrokers {
    pub(crate) api: Arc<KafkaApi>,
    pub(crate) listener_kind: ListenerKind,
}

/// How the client connected; all brokers are advertised the same way.
#[derive(Clone, Debug)]
pub(crate) enum ListenerKind {
    /// TLS with SNI, on one shared port.
    Sni {
        naming: Arc<HostPatterns>,
        port: u16,
    },
    /// Plaintext, with one port per broker.
    Port { ports: Arc<Ports>, host: Text },
}

impl rewrite::Cluster for AdvertisedBrokers {
    fn address(&self, node: i32) -> Option<(Text, u16)> {
        match &self.listener_kind {
            ListenerKind::Sni { naming, port } => {
                let name = Text::from_string(naming.broker(&self.api.host, node));
                Some((name, self.api.port.unwrap_or(*port)))
            }
            ListenerKind::Port { ports, host } => {
                Some((host.clone(), ports.port(&self.api, Some(node))?))
            }
        }
    }

    fn topic(&self, id: [u8; 16]) -> Option<Text> {
        self.api.cluster.topic(&id)
    }

    fn learn_topic(&self, id: [u8; 16], name: &Text) {
        self.api.cluster.learn_topic(id, name);
    }

    fn auto_creates_topics(&self) -> bool {
        self.api.cluster.auto_creates_topics()
    }

    fn learn_broker(&self, node: i32, host: &str, port: u16) {
        self.api.cluster.learn_broker(node, host, port);
    }
}
