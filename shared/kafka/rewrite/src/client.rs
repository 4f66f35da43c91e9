//! Who stands on either side of a connection.

use std::{fmt, sync::Arc};

use tidegate_kafka_codec::Text;
use tidegate_policy::{KafkaNames, KafkaProducing, KafkaRecords};

/// What policies decided about one connection.
#[derive(Clone, Debug, Default)]
pub struct Client {
    /// Names and rights, in order.
    pub names: Vec<Arc<dyn KafkaNames>>,
    /// What happens to records that the client produces.
    pub publish: Vec<Arc<dyn KafkaRecords>>,
    /// What happens to records that the client consumes.
    pub subscribe: Vec<Arc<dyn KafkaRecords>>,
    /// What is demanded of how the client produces.
    pub producing: Vec<Arc<dyn KafkaProducing>>,
    /// Whether somebody will ask what topics are called that the client names by their ids. Then they are learnt from the metadata
    /// that it hears.
    pub learns_topics: bool,
    /// Most bytes that it may fetch at once, beyond the first batch.
    pub fetch_bytes_max: Option<i32>,
}

/// What is known of the cluster behind. All connections to it share this, so nothing here may wait.
pub trait Cluster: fmt::Debug + Send + Sync {
    /// Host and port by which clients reach a broker; `None` for a broker that has none.
    fn address(&self, node: i32) -> Option<(Text, u16)>;

    /// What the cluster calls the topic with an id; `None` if nobody has seen it yet.
    fn topic(&self, id: [u8; 16]) -> Option<Text>;

    /// Remembers the id of a topic.
    fn learn(&self, id: [u8; 16], name: &Text);

    /// Whether brokers create topics that somebody asks for; `false` if nobody knows.
    fn creates_topics(&self) -> bool {
        false
    }

    /// Remembers where a broker is.
    fn learn_broker(&self, node: i32, host: &str, port: u16);
}
