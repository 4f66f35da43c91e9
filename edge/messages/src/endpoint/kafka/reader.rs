//! Turns the records of a consumer into messages.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use base64::{
    Engine as _, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use futures::{StreamExt as _, stream};
use tidegate_edge_kafka_client::{ClientError, Consumed, Consumer, Cursor, LagProbe};
use tidegate_expression::{Text, TimeAndRandom};
use tidegate_policy::Message;
use tokio_util::task::AbortOnDropHandle;

use crate::{
    endpoint::{
        BrokerEvent, BrokerReceipt, Delivery, EndpointError, SubscribeRequest, Subscription,
        connector::BACKLOG_INTERVAL,
    },
    headers,
};

pub(super) const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// The settings of an endpoint for the form of its messages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Format {
    pub(super) encodes_ids: bool,
    pub(super) removes_confluent_header: bool,
}

impl Format {
    pub(super) fn cursor_of(self, id: &str) -> Result<Cursor, ClientError> {
        if !self.encodes_ids {
            return id.parse();
        }
        String::from_utf8_lossy(&BASE64.decode(id).unwrap_or_default()).parse()
    }
}

/// The state of one subscription.
struct Reader {
    consumer: Consumer,
    format: Format,
    time_and_random: Arc<dyn TimeAndRandom>,
    /// Whether messages have IDs.
    has_ids: bool,
    is_kept: bool,
    /// Present for a webhook, until `measuring` starts.
    backlog: Option<Arc<AtomicU64>>,
    measuring: Option<AbortOnDropHandle<()>>,
}

pub(super) fn subscription(
    consumer: Consumer,
    request: &SubscribeRequest<'_>,
    format: Format,
    is_kept: bool,
    time_and_random: Arc<dyn TimeAndRandom>,
) -> Subscription {
    let reader = Reader {
        consumer,
        format,
        time_and_random,
        has_ids: request.qos.is_strict(),
        is_kept,
        backlog: request.kind.push().map(|push| Arc::clone(&push.backlog)),
        measuring: None,
    };
    // The reader is boxed, because it is moved for each message.
    stream::try_unfold((Box::new(reader), true), Reader::next).boxed_local()
}

impl Reader {
    async fn next(
        (mut reader, is_first): (Box<Self>, bool),
    ) -> Result<Option<(BrokerEvent, (Box<Self>, bool))>, EndpointError> {
        let event = if is_first {
            Box::pin(reader.start()).await?;
            BrokerEvent::Position(reader.id())
        } else {
            let consumed = reader.consumer.next().await?;
            consumed.map_or(BrokerEvent::Rebalance, |consumed| {
                BrokerEvent::Message(reader.delivery(consumed))
            })
        };
        Ok(Some((event, (reader, false))))
    }

    async fn start(&mut self) -> Result<(), ClientError> {
        self.consumer.assigned().await?;
        if let Some(backlog) = self.backlog.take() {
            // Now, because the first message may end the subscription.
            let probe = self.consumer.lag_probe();
            probe
                .lag()
                .await
                .into_iter()
                .for_each(|lag| backlog.store(lag, Relaxed));
            self.measuring = Some(AbortOnDropHandle::new(tokio::task::spawn_local(measure(
                probe, backlog,
            ))));
        }
        Ok(())
    }

    fn id(&self) -> Option<Text> {
        let cursor = self.has_ids.then(|| self.consumer.cursor());
        let cursor = cursor.filter(|cursor| !cursor.is_empty())?;
        Some(
            if self.format.encodes_ids {
                BASE64.encode(cursor)
            } else {
                cursor
            }
            .into(),
        )
    }

    fn delivery(
        &self,
        Consumed {
            partition,
            offset,
            timestamp_ms,
            record,
            defect,
            receipt,
        }: Consumed,
    ) -> Delivery {
        let text = |bytes: &[u8]| Text::from(&*String::from_utf8_lossy(bytes));
        let mut message = Box::new(Message::new(record.value, &*self.time_and_random));
        message.id = self.id();
        message.source_timestamp_ms = u64::try_from(timestamp_ms).unwrap_or(message.timestamp_ms);
        for header in record.headers {
            message.headers.append_raw(&header.name, header.value);
        }
        if self.format.removes_confluent_header {
            message.remove_confluent_header();
        }
        let key = record.key.as_ref().map(|key| ("key", text(key).into()));
        let place = [
            ("topic", partition.topic.as_str().into()),
            ("partition", partition.index.into()),
            ("offset", offset.into()),
        ];
        message.metadata = key
            .into_iter()
            .chain(place)
            .map(|(name, value)| (Text::constant(name), value))
            .collect();
        let binary = record.key.iter().filter(|key| !headers::is_printable(key));
        message.metadata.extend(
            binary
                .map(|key| headers::encoded("key", key))
                .map(|(name, key)| (name.into(), key.into())),
        );
        message.key = record.key;
        let defect = defect.map(|defect| {
            Box::new(EndpointError::Unreadable(format!(
                "its batch cannot be decoded: {defect}"
            )))
        });
        Delivery {
            message,
            receipt: BrokerReceipt::Kafka(receipt),
            is_kept: self.is_kept,
            defect,
        }
    }
}

/// A webhook without a message in delivery has no backlog, so idle ones cost the brokers nothing.
async fn measure(probe: LagProbe, backlog: Arc<AtomicU64>) {
    loop {
        tokio::time::sleep(BACKLOG_INTERVAL).await;
        let lag = if probe.is_busy() {
            Box::pin(probe.lag()).await
        } else {
            Some(0)
        };
        lag.into_iter().for_each(|lag| backlog.store(lag, Relaxed));
    }
}
