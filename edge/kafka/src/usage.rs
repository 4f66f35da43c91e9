//! Per-topic usage metrics: bytes and records by application. They require parsing every message
//! with records, so they are opt-in.

use std::{
    collections::{HashMap, HashSet},
    ops::Add,
    sync::Arc,
};

use ahash::RandomState;
use parking_lot::Mutex;
use tidegate_kafka_codec::{
    FieldRole, Struct, Value,
    records::{Chunk, chunks},
};

/// Policy setting that enables these metrics when `true`.
pub(crate) const SETTING: &str = "kafka.metrics.topics";

/// Maximum number of series per API. Further ones are counted together.
const SERIES_MAX: usize = 1000;
/// Maximum number of partitions tracked per in-flight produce request: as many as a broker usually
/// leads. Requests may name more, and a client may have many requests in flight.
const PARTITIONS_MAX: usize = 4096;
/// Label of the overflow series; not a valid application or topic name.
const OTHERS: &str = "(others)";

/// The side that receives the records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Receiver {
    Cluster,
    Client,
}

/// Labels of a series; the topic name is the client's.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Series {
    pub(crate) application: Arc<str>,
    pub(crate) topic: Box<str>,
    pub(crate) to: Receiver,
}

/// Amount of traffic. Bytes are those of the batches as sent, compressed or not.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TopicUsage {
    pub(crate) bytes: u64,
    pub(crate) records: u64,
}

/// The counters of one API.
#[derive(Debug, Default)]
pub(crate) struct Usage(Mutex<UsageTable>);

#[derive(Debug, Default)]
struct UsageTable {
    series: HashMap<Series, TopicUsage, RandomState>,
    /// All topics that have a series.
    topics: HashSet<Box<str>, RandomState>,
}

/// The records of a produce request, by hash of the topic and by partition. They count once the broker has accepted them, because
/// clients may name topics that do not exist.
#[derive(Debug, Default)]
pub(crate) struct Produced(HashMap<(u64, i64), TopicUsage, RandomState>);

impl Receiver {
    /// Its name in metrics.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Cluster => "cluster",
            Self::Client => "client",
        }
    }
}

impl Usage {
    /// Counts records of a topic that exists; `None` if its name is not known.
    pub(crate) fn add(
        &self,
        application: &Arc<str>,
        topic: Option<&str>,
        to: Receiver,
        amount: TopicUsage,
    ) {
        if amount == TopicUsage::default() {
            return;
        }
        let mut series = Series {
            application: Arc::clone(application),
            topic: topic.unwrap_or(OTHERS).into(),
            to,
        };
        let mut table = self.0.lock();
        let is_new = !table.series.contains_key(&series);
        if is_new && table.series.len() >= SERIES_MAX {
            series.application = OTHERS.into();
            series.topic = OTHERS.into();
        } else if is_new {
            table.topics.insert(series.topic.clone());
        }
        let sum = table.series.entry(series).or_default();
        *sum = *sum + amount;
    }

    /// Whether records of a topic were counted before.
    pub(crate) fn has(&self, topic: &str) -> bool {
        self.0.lock().topics.contains(topic)
    }

    /// All counters.
    pub(crate) fn all(&self) -> Vec<(Series, TopicUsage)> {
        let table = self.0.lock();
        let series = table.series.iter();
        let series = series.map(|(series, amount)| (series.clone(), *amount));
        series.collect()
    }
}

impl Produced {
    /// Reads a produce request.
    pub(crate) fn new(request: &Struct) -> Self {
        let mut produced = Self::default();
        for topic in request.structs("TopicData") {
            let hash = produced.hash(topic);
            for partition in topic.structs("PartitionData") {
                if produced.0.len() >= PARTITIONS_MAX {
                    return produced;
                }
                let amount = TopicUsage::in_partition(partition);
                if amount != TopicUsage::default() {
                    let index = partition.int("Index").unwrap_or_default();
                    produced.0.insert((hash, index), amount);
                }
            }
        }
        produced
    }

    /// The records that the broker has accepted, for each topic of its response.
    pub(crate) fn accepted<'a>(
        &'a self,
        response: &'a Struct,
    ) -> impl Iterator<Item = (&'a Struct, TopicUsage)> {
        response.structs("Responses").map(move |topic| {
            let hash = self.hash(topic);
            let partitions = topic.structs("PartitionResponses");
            let accepted_partitions =
                partitions.filter(|partition| partition.int("ErrorCode") == Some(0));
            let amount = accepted_partitions.filter_map(|partition| {
                let index = partition.int("Index").unwrap_or_default();
                self.0.get(&(hash, index)).copied()
            });
            (topic, amount.fold(TopicUsage::default(), Add::add))
        })
    }

    /// Hashes the name or ID of a topic.
    fn hash(&self, topic: &Struct) -> u64 {
        match topic.by_role(FieldRole::Topic) {
            Some(Value::Text(name)) => self.0.hasher().hash_one(name.as_bytes()),
            _ => {
                let id = topic.by_role(FieldRole::TopicId).and_then(Value::as_id);
                self.0.hasher().hash_one(id.unwrap_or_default())
            }
        }
    }
}

impl TopicUsage {
    fn in_partition(partition: &Struct) -> Self {
        let mut amount = Self::default();
        let Some(records) = partition.get("Records").and_then(Value::as_bytes) else {
            return amount;
        };
        amount.bytes = records.len() as u64;
        for chunk in chunks(records) {
            if let Ok(Chunk::Batch(batch)) = chunk
                && !batch.is_control()
            {
                amount.records += u64::try_from(batch.count()).unwrap_or_default();
            }
        }
        amount
    }
}

impl Add for TopicUsage {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            bytes: self.bytes + other.bytes,
            records: self.records + other.records,
        }
    }
}

/// The records of a produce request or a fetch response, by topic.
pub(crate) fn records(message: &Struct) -> impl Iterator<Item = (&Struct, TopicUsage)> {
    let topics = message.structs("TopicData");
    topics.chain(message.structs("Responses")).map(|topic| {
        let partitions = topic.structs("PartitionData");
        let partitions = partitions.chain(topic.structs("Partitions"));
        let amount = partitions.map(TopicUsage::in_partition);
        (topic, amount.fold(TopicUsage::default(), Add::add))
    })
}

#[cfg(test)]
mod tests {
    use tidegate_kafka_codec::{ApiKey, Direction, layout};

    use super::*;

    /// A batch header that declares a record count but has no records.
    fn batch(records: i32) -> Value {
        let mut batch = vec![0; 61];
        batch[8..12].copy_from_slice(&49_i32.to_be_bytes());
        batch[16] = 2;
        batch[57..].copy_from_slice(&records.to_be_bytes());
        Value::Bytes(batch.into())
    }

    /// An element for an array of a structure.
    fn element(of: &Struct, list: &str) -> Struct {
        let layout = of.layout();
        let field = &layout.fields()[layout.position(list).unwrap()];
        Struct::blank(field.shape.layout().unwrap())
    }

    fn list(elements: impl IntoIterator<Item = Struct>) -> Value {
        Value::List(elements.into_iter().map(Value::Struct).collect())
    }

    /// A request with batches for partitions 0, 1 and so on of one topic.
    fn produced(topic: &str, records: &[i32]) -> Struct {
        let layout = layout(Direction::Request, ApiKey::PRODUCE, 9).unwrap();
        let mut body = Struct::blank(layout);
        let mut data = element(&body, "TopicData");
        data.set("Name", Value::from(topic.to_owned()));
        let partitions = (0..).zip(records).map(|(index, records)| {
            let mut partition = element(&data, "PartitionData");
            partition.set("Index", Value::Int(index));
            partition.set("Records", batch(*records));
            partition
        });
        let partitions = list(partitions.collect::<Vec<_>>());
        data.set("PartitionData", partitions);
        body.set("TopicData", list([data]));
        body
    }

    #[test]
    fn records_are_counted_by_application_and_topic() {
        let usage = Usage::default();
        let (shop, till): (Arc<str>, Arc<str>) = ("shop".into(), "till".into());
        for (application, topic, count) in [
            (&shop, "orders", 3),
            (&till, "orders", 5),
            (&shop, "orders", 4),
            (&shop, "quiet", 0),
        ] {
            for (_, amount) in records(&produced(topic, &[count])) {
                usage.add(application, Some(topic), Receiver::Cluster, amount);
            }
        }
        let mut all = usage.all();
        all.sort_by_key(|(series, _)| (series.topic.clone(), series.application.clone()));
        let all = all.iter();
        let all = all.map(|(series, amount)| (&*series.application, amount.bytes, amount.records));
        let expected = [("shop", 122, 7), ("till", 61, 5), ("shop", 61, 0)];
        assert_eq!(all.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn only_records_that_the_broker_has_accepted_count() {
        let produced = Produced::new(&produced("orders", &[3, 5, 7]));
        let layout = layout(Direction::Response, ApiKey::PRODUCE, 9).unwrap();
        let mut response = Struct::blank(layout);
        let topics = [
            ("orders", [(2, 0), (0, 0), (1, 6)]),
            ("made-up", [(0, 0); 3]),
        ];
        let topics = topics.map(|(name, partitions)| {
            let mut topic = element(&response, "Responses");
            topic.set("Name", Value::from(name.to_owned()));
            let partitions = partitions.map(|(index, error)| {
                let mut partition = element(&topic, "PartitionResponses");
                partition.set("Index", Value::Int(index));
                partition.set("ErrorCode", Value::Int(error));
                partition
            });
            topic.set("PartitionResponses", list(partitions));
            topic
        });
        response.set("Responses", list(topics));
        let accepted_partitions = produced.accepted(&response);
        let accepted_partitions = accepted_partitions
            .map(|(topic, amount)| (topic.text("Name").unwrap(), amount.records));
        assert_eq!(
            accepted_partitions.collect::<Vec<_>>(),
            [("orders", 10), ("made-up", 0)]
        );
    }

    #[test]
    fn tracked_partitions_are_capped() {
        let produced = Produced::new(&produced("orders", &[1; PARTITIONS_MAX + 100]));
        assert_eq!(produced.0.len(), PARTITIONS_MAX);
    }

    #[test]
    fn series_per_api_are_capped() {
        let usage = Usage::default();
        let amount = TopicUsage {
            bytes: 10,
            records: 1,
        };
        for number in 0..2 * SERIES_MAX {
            let topic = number.to_string();
            usage.add(&"shop".into(), Some(&topic), Receiver::Cluster, amount);
        }
        let all = usage.all();
        assert_eq!(all.len(), SERIES_MAX + 1);
        let others = all.iter().find(|(series, _)| &*series.topic == OTHERS);
        assert_eq!(others.unwrap().1.records, SERIES_MAX as u64);
        assert!(usage.has("0") && !usage.has(&SERIES_MAX.to_string()));
    }
}
