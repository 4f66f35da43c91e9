//! Connects, subscribes and publishes.

use std::{rc::Rc, sync::Arc};

use futures::{FutureExt as _, future::LocalBoxFuture};
use rumqttc::{
    AckMode, AsyncClient, ConnectReturnCode, ConnectionError, Event, EventLoop,
    MqttOptions as ClientOptions, Packet, Publish, PublishNoticeError, PublishOptions,
    PublishProperties, QoS, RetainForwardRule, SubscribeFilter,
};
use tidegate_edge_core::compile::ApiRejection;
use tidegate_expression::{Text, TimeAndRandom};
use tidegate_model::api::{BrokerServer, MqttOptions, Qos};
use tidegate_policy::{
    Attributes, Message, Services,
    budget::{ApiShares, Permit, Resource},
};
use tokio::sync::oneshot;
use tokio_util::{io::InspectReader, task::AbortOnDropHandle};

use super::{
    session::{EmptySessions, SESSIONS, Takeover},
    subscriber::Subscriber,
};
use crate::{
    endpoint::{
        Connector, EndpointError, Published, SubscribeRequest, SubscriberKind, Subscription,
        connector::{Broker, READ_BYTES_MAX},
        delivery_channel::{WINDOW, delivery_channel},
        server::{DeployScope, Server, SharedConnection},
        topics::{TopicRules, attribute_names},
    },
    headers,
};

pub(in crate::endpoint) static TOPICS: TopicRules = TopicRules {
    attributes: [
        attribute_names!("mqtt5": "producer.topic", "topic"),
        attribute_names!("mqtt5": "consumer.topic", "topic"),
    ],
    is_list: false,
    is_plain: |text| !text.starts_with('$') && !text.contains(['+', '#']),
};

/// Requests that may wait for the connection; further ones wait for room.
const QUEUE_MAX: usize = 256;
/// The longest string of the protocol.
const TEXT_BYTES_MAX: usize = 65_535;

#[derive(Debug)]
pub(in crate::endpoint) struct Mqtt {
    server: Server,
    options: MqttOptions,
}

#[derive(Debug)]
struct MqttConnector {
    mqtt: Arc<Mqtt>,
    publisher: SharedConnection<Publisher>,
    time_and_random: Arc<dyn TimeAndRandom>,
    shares: ApiShares,
}

struct Publisher {
    client: AsyncClient,
    /// The broker's limit. A larger packet would close the connection for all publishers.
    packet_bytes_max: usize,
    task: AbortOnDropHandle<()>,
    _permit: Permit,
}

impl Mqtt {
    pub(in crate::endpoint) fn compile(
        server: &BrokerServer,
        options: &MqttOptions,
        scope: &DeployScope<'_>,
    ) -> Result<Self, ApiRejection> {
        Ok(Self {
            server: scope.server(server, [1883, 8883])?,
            options: options.clone(),
        })
    }

    /// Returns the options of a client; without a `session` it has a random ID and a clean session.
    fn client_options(
        self: &Arc<Self>,
        session: Option<&str>,
        takeover: Takeover,
    ) -> ClientOptions {
        // Every broker accepts 23 letters and digits.
        let id = session.map_or_else(
            || format!("tg{:016x}", rand::random::<u64>()),
            |name| format!("tg{name}"),
        );
        let mut options = ClientOptions::new(id, (self.server.host.as_str(), self.server.port));
        let mqtt = Arc::clone(self);
        options.set_socket_connector(move |_address, _options| {
            let (mqtt, takeover) = (Arc::clone(&mqtt), takeover.clone());
            async move {
                let socket = mqtt.server.connect().await?;
                Ok(InspectReader::new(socket, move |read: &[u8]| {
                    takeover.inspect(read)
                }))
            }
        });
        if let Some((user, password)) = &self.server.login {
            options.set_credentials(user, password.expose().clone());
        }
        if session.is_some() {
            options
                .set_clean_start(false)
                .set_session_expiry_interval(Some(self.options.session_expiry));
            options.set_session_store(EmptySessions);
        }
        options
    }

    /// Connects, and returns the largest packet that the broker takes.
    async fn connect(
        &self,
        options: ClientOptions,
    ) -> Result<(AsyncClient, Box<EventLoop>, Option<u32>), EndpointError> {
        let (client, events) = AsyncClient::builder(options)
            .capacity(QUEUE_MAX)
            .try_build()
            .map_err(EndpointError::invalid)?;
        let mut events = Box::new(events);
        loop {
            if let Event::Incoming(Packet::ConnAck(accepted)) =
                Box::pin(events.poll()).await.map_err(|error| match error {
                    ConnectionError::ConnectionRefused(
                        ConnectReturnCode::BadUserNamePassword | ConnectReturnCode::NotAuthorized,
                    ) => self.server.login_rejected(error),
                    _ => self.server.unreachable(error),
                })?
            {
                return Ok((
                    client,
                    events,
                    accepted
                        .properties
                        .and_then(|properties| properties.max_packet_size),
                ));
            }
        }
    }

    async fn publisher(self: &Arc<Self>, shares: &ApiShares) -> Result<Publisher, EndpointError> {
        let permit = shares.acquire(Resource::UpstreamConnections, 1)?;
        let (client, mut events, limit) = self
            .connect(self.client_options(None, Takeover::default()))
            .await?;
        // After an error the task ends, which fails the messages in flight. The next one connects again.
        let task = tokio::task::spawn_local(async move { while events.poll().await.is_ok() {} });
        Ok(Publisher {
            client,
            packet_bytes_max: limit.map_or(usize::MAX, |limit| limit as usize),
            task: AbortOnDropHandle::new(task),
            _permit: permit,
        })
    }

    fn properties(&self, message: &Message) -> Result<PublishProperties, EndpointError> {
        // Brokers close the connection for a control character, and other publishers share it.
        let valid = |text: &str| {
            if text.len() <= TEXT_BYTES_MAX {
                Ok(text.replace(|character| !is_allowed(character), " "))
            } else {
                Err(EndpointError::TooLarge)
            }
        };
        Ok(PublishProperties {
            message_expiry_interval: self.options.message_expiry,
            response_topic: self.options.response_topic.clone(),
            content_type: message
                .headers
                .text("content-type")
                .map(valid)
                .transpose()?,
            user_properties: headers::texts(message, is_allowed)
                .map(|(name, value)| Ok((valid(&name)?, valid(&value)?)))
                .collect::<Result<_, EndpointError>>()?,
            ..PublishProperties::default()
        })
    }
}

fn is_allowed(character: char) -> bool {
    !character.is_control() && !is_noncharacter(character)
}

/// See MQTT 5.0 §1.5.4.
fn is_noncharacter(character: char) -> bool {
    matches!(character, '\u{fdd0}'..='\u{fdef}') || u32::from(character) & 0xfffe == 0xfffe
}

fn check_topic(topic: &str) -> Result<&str, EndpointError> {
    let is_valid =
        (1..=TEXT_BYTES_MAX / 2).contains(&topic.len()) && !topic.contains(is_noncharacter);
    is_valid
        .then_some(topic)
        .ok_or_else(|| EndpointError::invalid("the topic is missing or invalid"))
}

impl Broker for Mqtt {
    fn connector(self: Arc<Self>, services: &Services) -> Rc<dyn Connector> {
        Rc::new(MqttConnector {
            mqtt: self,
            publisher: SharedConnection::new(),
            time_and_random: Arc::clone(&services.time_and_random),
            shares: services.shares.clone(),
        })
    }

    fn reconnect_attempts(&self) -> u32 {
        self.options.reconnect_attempts
    }
}

impl Connector for MqttConnector {
    fn subscribe<'a>(
        &'a self,
        request: SubscribeRequest<'a>,
    ) -> LocalBoxFuture<'a, Result<Subscription, EndpointError>> {
        async move {
            let topic = check_topic(request.topics.first().map_or("", Text::as_str))?;
            let name = request.state_name("");
            // One session per client, which its newest request takes over. Brokers would also queue messages for a second
            // one while nothing reads it.
            let has_session = request.qos != Qos::None;
            let lock = if has_session {
                SESSIONS.lock(&name).await
            } else {
                None
            };
            // The window is fixed for the connection, and a page is acknowledged at its end.
            let window = match request.kind {
                SubscriberKind::Poll { limit } => {
                    u16::try_from(*limit).unwrap_or(u16::MAX).max(WINDOW)
                }
                SubscriberKind::Stream | SubscriberKind::Push(_) => WINDOW,
            };
            let permit = self.shares.acquire(Resource::UpstreamConnections, 1)?;
            let takeover = Takeover::default();
            let mut options = self
                .mqtt
                .client_options(has_session.then_some(&name), takeover.clone());
            options
                .set_ack_mode(AckMode::Manual)
                .set_receive_maximum(Some(window))
                .set_max_packet_size(Some(READ_BYTES_MAX));
            let (client, events, _) = self.mqtt.connect(options).await?;

            send_subscription(&client, &request, &name, topic).await?;
            let (deliveries, acknowledged, subscription) =
                delivery_channel(request.kind, request.on_loss, &self.shares);
            let (subscribed, result) = oneshot::channel();
            let subscriber = Subscriber::new(
                client,
                deliveries,
                takeover,
                Arc::clone(&self.time_and_random),
            );
            request.tasks.spawn_local(async move {
                subscriber
                    .run(events, acknowledged, subscribed, has_session)
                    .await;
                drop((lock, permit));
            });
            result.await.map_err(|_exited| {
                EndpointError::disconnected("the broker closed the connection")
            })??;
            Ok(subscription)
        }
        .boxed_local()
    }

    fn publish<'a>(
        &'a self,
        topic: &'a str,
        message: &'a Message,
        _attributes: &'a Attributes,
    ) -> LocalBoxFuture<'a, Result<Published, EndpointError>> {
        async move {
            let (topic, properties) = (check_topic(topic)?, self.mqtt.properties(message)?);
            let payload = message.content.bytes().cloned().unwrap_or_default();
            let publisher = self
                .publisher
                .get(
                    |publisher| !publisher.task.is_finished(),
                    async || self.mqtt.publisher(&self.shares).await,
                )
                .await?;
            // The packet ID adds two bytes, and may lengthen the size field.
            if Publish::new(
                topic,
                QoS::AtLeastOnce,
                payload.clone(),
                Some(properties.clone()),
            )
            .size()
                + 3
                > publisher.packet_bytes_max
            {
                return Err(EndpointError::TooLarge);
            }
            let options = PublishOptions::at_least_once()
                .retain(self.mqtt.options.retained)
                .properties(properties);
            let notice = publisher
                .client
                .publish_tracked(topic.to_owned(), payload, options)
                .await
                .map_err(EndpointError::unreachable)?;
            notice
                .wait_completion_async()
                .await
                .map(|_| Published::Stored)
                .map_err(|error| match error {
                    PublishNoticeError::V5PubAck(_) | PublishNoticeError::RetainNotSupported => {
                        EndpointError::rejected(error)
                    }
                    other => EndpointError::disconnected(other),
                })
        }
        .boxed_local()
    }
}

/// Subscribes to `topic` for the client whose state is called `name`. With a session, an UNSUBSCRIBE follows.
async fn send_subscription(
    client: &AsyncClient,
    request: &SubscribeRequest<'_>,
    name: &str,
    topic: &str,
) -> Result<(), EndpointError> {
    let has_session = request.qos != Qos::None;
    let qos = if request.qos == Qos::None {
        QoS::AtMostOnce
    } else {
        QoS::AtLeastOnce
    };
    let shared = format!("$share/{name}/{topic}");
    // Brokers need not store a shared subscription with its session, or queue its messages while the client is away.
    let filter = if has_session {
        SubscribeFilter {
            retain_forward_rule: RetainForwardRule::Never,
            ..SubscribeFilter::new(topic, qos)
        }
    } else {
        SubscribeFilter::new(&shared, qos)
    };
    client
        .subscribe_many([filter])
        .await
        .map_err(EndpointError::invalid)?;
    if has_session {
        // A stored session can still have the shared subscription, which would deliver each message again.
        client
            .unsubscribe(shared)
            .await
            .map_err(EndpointError::invalid)?;
    }
    Ok(())
}
