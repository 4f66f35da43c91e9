//! The `kafka` endpoint.

use std::{rc::Rc, sync::Arc};

use base64::{
    Engine as _, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use bytes::Bytes;
use futures::{FutureExt as _, StreamExt as _, future::LocalBoxFuture, stream};
use tidegate_edge_core::compile::{ApiRejection, rejection};
use tidegate_edge_kafka_client::{
    Client, ClientConfig, ClientError, Commits, Consumed, Consumer, ConsumerOptions, Cursor,
    Topics, login::Login,
};
use tidegate_expression::{Ambient, Text, Value};
use tidegate_kafka_codec::{
    records::{Compression, Header, Record},
    typed::ResponseError,
};
use tidegate_model::api::{KafkaOptions, OffsetReset, Qos, bootstrap_servers, jaas_credentials};
use tidegate_pattern::Pattern;
use tidegate_policy::{Attributes, Message};
use tokio_util::task::TaskTracker;

use super::{
    Connector, Delivery, EndpointError, Event, Receipt, SubscribeRequest, Subscription,
    connector::Broker,
    server::DeployScope,
    topics::{TopicRules, attribute, attribute_names},
};
use crate::MessageWorker;

pub(super) static TOPICS: TopicRules = TopicRules {
    attributes: [
        attribute_names!("kafka": "producer.topics", "topics"),
        attribute_names!("kafka": "consumer.topics", "topics"),
    ],
    is_list: true,
    // Kafka's own topics begin with two underscores.
    is_plain: |text| {
        !text.starts_with("__")
            && text
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
    },
};
const RECORD_KEY: &[&str] = attribute_names!("kafka": "recordKey");
const GROUP_ID: &[&str] = attribute_names!("kafka": "consumer.groupId", "groupId");
const OFFSET_RESET: &[&str] = attribute_names!("kafka": "consumer.autoOffsetReset");

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);
/// A zero byte and the ID of a schema.
const CONFLUENT_HEADER_BYTES: usize = 5;
const STREAM_FETCH_BYTES: i32 = 1024 * 1024;
/// A webhook sends one request per record, so larger fetches would only cost memory.
const PUSH_FETCH_BYTES: i32 = 32 * 1024;

#[derive(Debug)]
pub(super) struct Cluster {
    config: Arc<ClientConfig>,
    topic_pattern: Option<Arc<Pattern>>,
    offset_reset: OffsetReset,
    encodes_ids: bool,
    checks_topics: bool,
    removes_confluent_header: bool,
}

#[derive(Debug)]
struct KafkaConnector {
    cluster: Arc<Cluster>,
    client: Rc<Client>,
    ambient: Arc<dyn Ambient>,
    tasks: TaskTracker,
}

impl Cluster {
    pub(super) fn compile(
        options: &KafkaOptions,
        scope: &DeployScope<'_>,
    ) -> Result<Self, ApiRejection> {
        let servers = bootstrap_servers(&scope.text(&options.bootstrap_servers)?);
        let config = ClientConfig {
            bootstrap_servers: servers.map_err(|expected| {
                rejection(
                    &options.bootstrap_servers.path,
                    &format!("expected {expected}"),
                )
            })?,
            tls: scope.tls(options.tls.as_ref())?,
            login: compile_login(options, scope)?,
            compression: Compression::named(options.compression).unwrap_or(Compression::None),
        };
        let pattern = options.topic_pattern.as_ref().map(|field| {
            Pattern::compile_whole(&scope.text(field)?)
                .map(Arc::new)
                .map_err(|error| rejection(&field.path, &error))
        });
        Ok(Self {
            config: Arc::new(config),
            topic_pattern: pattern.transpose()?,
            offset_reset: options.offset_reset,
            encodes_ids: options.encodes_ids,
            checks_topics: options.checks_topics,
            removes_confluent_header: options.removes_confluent_header,
        })
    }

    fn consumer_options(
        &self,
        request: &SubscribeRequest<'_>,
    ) -> Result<ConsumerOptions, EndpointError> {
        let setting = |names| attribute(request.attributes, names).and_then(Value::to_text);
        let topics = match (request.topics, &self.topic_pattern) {
            ([], Some(pattern)) => Topics::Matching(Arc::clone(pattern)),
            ([], None) => return Err(EndpointError::invalid("the consumer has no topic")),
            (names, _) => Topics::Named {
                names: names.iter().map(Text::to_string).collect(),
                may_create: !self.checks_topics,
            },
        };
        let offset_reset = match (request.qos, setting(OFFSET_RESET)) {
            (Qos::None, _) => OffsetReset::Latest,
            (_, Some(name)) => OffsetReset::parse(&name).ok_or_else(|| {
                EndpointError::invalid("autoOffsetReset is not earliest, latest or none")
            })?,
            (_, None) => self.offset_reset,
        };
        Ok(ConsumerOptions {
            topics,
            group: setting(GROUP_ID)
                .as_deref()
                .unwrap_or(request.client_identifier)
                .to_owned(),
            commits: match request.qos {
                _ if request.is_polling && request.cursor.is_some() => Commits::Never,
                Qos::None => Commits::Never,
                Qos::AtMostOnce => Commits::BeforeDelivery,
                Qos::Auto | Qos::AtLeastOnce => Commits::AfterAcknowledgement,
            },
            offset_reset,
            cursor: request.cursor.map(|id| self.cursor_of(id)).transpose()?,
            seek_ms: request.push.and_then(|push| push.replay_from_ms),
            // Without commits it would go back there each time.
            latest_ms: request
                .push
                .filter(|_| request.qos != Qos::None)
                .map(|push| push.since_ms),
            fetch_bytes_max: if request.push.is_some() {
                PUSH_FETCH_BYTES
            } else {
                STREAM_FETCH_BYTES
            },
        })
    }

    fn cursor_of(&self, id: &str) -> Result<Cursor, ClientError> {
        if !self.encodes_ids {
            return id.parse();
        }
        let decoded = BASE64.decode(id).unwrap_or_default();
        String::from_utf8_lossy(&decoded).parse()
    }

    fn delivery(&self, consumed: Consumed, id: Option<Text>, ambient: &dyn Ambient) -> Delivery {
        let Consumed {
            partition,
            offset,
            timestamp_ms,
            record,
            receipt,
        } = consumed;
        let content = record.value.map(|value| match value.first() {
            Some(0) if self.removes_confluent_header && value.len() >= CONFLUENT_HEADER_BYTES => {
                value.slice(CONFLUENT_HEADER_BYTES..)
            }
            _ => value,
        });
        let text = |bytes: &[u8]| Text::from(&*String::from_utf8_lossy(bytes));
        let mut message = Box::new(Message::new(content, ambient));
        message.id = id;
        message.source_timestamp_ms = u64::try_from(timestamp_ms).unwrap_or(message.timestamp_ms);
        message.headers = record
            .headers
            .into_iter()
            .map(|header| (text(&header.name), header.value.unwrap_or_default()))
            .collect();
        let key = record.key.as_ref().map(|key| ("key", text(key).into()));
        message.key = record.key;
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
        Delivery {
            message,
            receipt: Receipt::Kafka(receipt),
        }
    }
}

fn compile_login(options: &KafkaOptions, scope: &DeployScope<'_>) -> Result<Login, ApiRejection> {
    if let Some((mechanism, entry)) = &options.jaas {
        let credentials = jaas_credentials(&scope.text(entry)?);
        let (user, password) = credentials.ok_or_else(|| {
            rejection(
                &entry.path,
                &"expected a login module with a username and a password",
            )
        })?;
        return Ok(Login::with_password(*mechanism, user, password));
    }
    let login = Login::compile(
        &options.sasl,
        scope.security_path.trim_end_matches(".security"),
        scope.scope,
    )?;
    match login.has_own_credentials() {
        true => Ok(login),
        false => Err(rejection(
            &format!("{}.sasl.mechanism", scope.security_path),
            &"expected credentials that are the same for all requests",
        )),
    }
}

/// The state of one subscription.
struct Reader {
    consumer: Consumer,
    cluster: Arc<Cluster>,
    ambient: Arc<dyn Ambient>,
    has_ids: bool,
}

impl Reader {
    async fn next(
        (mut reader, is_first): (Box<Self>, bool),
    ) -> Result<Option<(Event, (Box<Self>, bool))>, EndpointError> {
        let event = if is_first {
            reader.consumer.assigned().await?;
            Event::Position(reader.id())
        } else {
            let consumed = reader.consumer.next().await?;
            Event::Message(
                reader
                    .cluster
                    .delivery(consumed, reader.id(), &*reader.ambient),
            )
        };
        Ok(Some((event, (reader, false))))
    }

    fn id(&self) -> Option<Text> {
        let cursor = self
            .has_ids
            .then(|| self.consumer.cursor())
            .filter(|cursor| !cursor.is_empty())?;
        Some(
            if self.cluster.encodes_ids {
                BASE64.encode(cursor)
            } else {
                cursor
            }
            .into(),
        )
    }
}

impl Broker for Cluster {
    fn connector(self: Arc<Self>, worker: &MessageWorker) -> Rc<dyn Connector> {
        let services = &worker.parts.services;
        Rc::new(KafkaConnector {
            client: Client::new(Arc::clone(&self.config), services.clone()),
            cluster: self,
            ambient: Arc::clone(&services.ambient),
            tasks: worker.tasks.clone(),
        })
    }

    fn has_positions(&self, qos: Qos) -> bool {
        qos.is_strict()
    }
}

impl Connector for KafkaConnector {
    fn subscribe<'a>(
        &'a self,
        request: SubscribeRequest<'a>,
    ) -> LocalBoxFuture<'a, Result<Subscription, EndpointError>> {
        async move {
            let options = self.cluster.consumer_options(&request)?;
            let consumer = Consumer::open(&self.client, options, &self.tasks).await?;
            let reader = Reader {
                consumer,
                cluster: Arc::clone(&self.cluster),
                ambient: Arc::clone(&self.ambient),
                has_ids: request.qos.is_strict(),
            };
            // The reader is boxed, because it is moved for each message.
            let messages = stream::try_unfold((Box::new(reader), true), Reader::next);
            Ok(messages.boxed_local())
        }
        .boxed_local()
    }

    fn publish<'a>(
        &'a self,
        topic: &'a str,
        message: &'a Message,
        attributes: &'a Attributes,
    ) -> LocalBoxFuture<'a, Result<(), EndpointError>> {
        let key = attribute(&message.attributes, RECORD_KEY)
            .or_else(|| attribute(attributes, RECORD_KEY));
        let bytes = |text: &str| Bytes::copy_from_slice(text.as_bytes());
        let record = Record {
            key: key
                .and_then(Value::to_text)
                .as_deref()
                .map(bytes)
                .or_else(|| message.key.clone()),
            value: message.content.bytes().cloned(),
            headers: message
                .headers
                .iter()
                .map(|(name, value)| Header {
                    name: bytes(name),
                    value: Some(value.clone()),
                })
                .collect(),
            ..Record::default()
        };
        async move {
            if topic.is_empty() {
                return Err(EndpointError::invalid("the producer has no topic"));
            }
            Ok(self.client.produce(topic, record).await?)
        }
        .boxed_local()
    }
}

impl From<ClientError> for EndpointError {
    fn from(error: ClientError) -> Self {
        match &error {
            ClientError::Connect(_) | ClientError::Login(_) => Self::unreachable(error),
            ClientError::InvalidCursor(reason) => Self::InvalidCursor(reason.to_string()),
            ClientError::Broker(
                ResponseError::MessageTooLarge | ResponseError::RecordListTooLarge,
            ) => Self::TooLarge,
            ClientError::NoOffset(_)
            | ClientError::Broker(
                ResponseError::UnknownTopicOrPartition | ResponseError::InvalidTopicException,
            ) => Self::invalid(error),
            _ if error.is_retriable() => Self::disconnected(error),
            _ => Self::rejected(error),
        }
    }
}
