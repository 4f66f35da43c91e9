//! Connects, subscribes and publishes.

use std::{cell::RefCell, rc::Rc, sync::Arc, time::Duration};

use futures::{FutureExt as _, StreamExt as _, future::LocalBoxFuture};
use lapin::{
    Acker, Channel, Connection, ConnectionProperties, Consumer, ExchangeKind,
    options::{ExchangeDeclareOptions, QueueDeclareOptions},
    tcp::{AsyncTcpStream, RustlsConnector},
    types::{AMQPValue, FieldTable, ShortString},
    uri::{AMQPUri, AMQPUserInfo},
};
use tidegate_edge_core::compile::ApiRejection;
use tidegate_expression::{Ambient, Text, Value};
use tidegate_model::api::{AmqpExchange, BrokerServer, Qos, RabbitMqOptions};
use tidegate_policy::{Attributes, Message};
use tokio::time::timeout;
use tokio_util::task::TaskTracker;

use super::convert::{self, short};
use crate::{
    MessageWorker,
    endpoint::{
        Connector, EndpointError, SubscribeRequest, Subscription,
        connector::Broker,
        delivery_channel::{Acknowledged, DeliverySender, WINDOW, delivery_channel},
        server::{DeployScope, Server, SharedConnection},
        topics::{TopicRules, attribute, attribute_names},
    },
};

pub(in crate::endpoint) static TOPICS: TopicRules = TopicRules {
    attributes: [
        attribute_names!("rabbitmq": "producer.routingKey", "routingKey"),
        attribute_names!("rabbitmq": "consumer.routingKey", "routingKey"),
    ],
    is_list: false,
    is_plain: |text| !text.contains(['*', '#']),
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for an acknowledgement to be sent, or a channel to be closed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// The queue of a client that does not return is deleted after a week, as Kafka's offsets are.
const QUEUE_EXPIRY_MS: i32 = 7 * 24 * 3_600_000;

#[derive(Debug)]
pub(in crate::endpoint) struct RabbitMq {
    server: Server,
    consumer: Exchange,
    producer: Exchange,
}

#[derive(Debug)]
struct Exchange {
    name: Option<Text>,
    /// The attributes that replace the name.
    attributes: &'static [&'static str],
    kind: String,
    options: ExchangeDeclareOptions,
}

#[derive(Debug)]
struct RabbitConnector {
    rabbit: Arc<RabbitMq>,
    subscribers: SharedConnection<Connection>,
    publishers: SharedConnection<Connection>,
    publisher: SharedConnection<Publisher>,
    ambient: Arc<dyn Ambient>,
    tasks: TaskTracker,
}

struct Publisher {
    channel: Channel,
    /// The exchange that it has last declared.
    declared: RefCell<Option<ShortString>>,
}

impl Exchange {
    fn compile(
        exchange: &AmqpExchange,
        attributes: &'static [&'static str],
        scope: &DeployScope<'_>,
    ) -> Result<Self, ApiRejection> {
        Ok(Self {
            name: scope.optional(exchange.name.as_ref())?.map(Text::from),
            attributes,
            kind: exchange.kind.clone(),
            options: ExchangeDeclareOptions {
                durable: exchange.durable,
                auto_delete: exchange.auto_delete,
                ..Default::default()
            },
        })
    }

    fn name(&self, attributes: &Attributes) -> Result<ShortString, EndpointError> {
        let computed = attribute(attributes, self.attributes).and_then(Value::to_text);
        // The broker's own exchanges carry its logs and traces.
        if computed
            .as_ref()
            .is_some_and(|name| name.starts_with("amq."))
        {
            return Err(EndpointError::invalid(
                "an attribute names an exchange of the broker",
            ));
        }
        let name = computed.or_else(|| self.name.clone());
        short(
            &name
                .filter(|name| !name.is_empty())
                .ok_or_else(|| EndpointError::invalid("the exchange has no name"))?,
        )
    }

    async fn declare(&self, name: &ShortString, channel: &Channel) -> Result<(), EndpointError> {
        // The broker's own exchanges can only be looked up.
        let options = ExchangeDeclareOptions {
            passive: name.as_str().starts_with("amq."),
            ..self.options
        };
        Ok(channel
            .exchange_declare(
                name.clone(),
                ExchangeKind::Custom(self.kind.clone()),
                options,
                FieldTable::default(),
            )
            .await?)
    }
}

impl RabbitMq {
    pub(in crate::endpoint) fn compile(
        server: &BrokerServer,
        options: &RabbitMqOptions,
        scope: &DeployScope<'_>,
    ) -> Result<Self, ApiRejection> {
        Ok(Self {
            server: scope.server(server, [5672, 5671])?,
            consumer: Exchange::compile(
                &options.consumer,
                attribute_names!("rabbitmq": "consumer.exchange.name", "exchange"),
                scope,
            )?,
            producer: Exchange::compile(
                &options.producer,
                attribute_names!("rabbitmq": "producer.exchange.name", "exchange"),
                scope,
            )?,
        })
    }

    async fn connect(&self) -> Result<Connection, EndpointError> {
        let server = &self.server;
        let mut uri = AMQPUri::default();
        if let Some((user, password)) = &server.login {
            uri.authority.userinfo = AMQPUserInfo {
                username: user.clone(),
                password: password.expose().clone(),
            };
        }
        if let Some(virtual_host) = &server.virtual_host {
            uri.vhost.clone_from(virtual_host);
        }
        let runtime = lapin::runtime::default_runtime()?;
        // Opened here, because the library would do it on its own thread, where nothing cancels it.
        let opening = async {
            let addresses: Vec<_> = tokio::net::lookup_host((server.host.as_str(), server.port))
                .await?
                .collect();
            let stream = AsyncTcpStream::connect(&runtime, addresses).await?;
            match &server.tls {
                Some(tls) => {
                    stream
                        .into_rustls(&RustlsConnector::from(tls.current().await), &server.host)
                        .await
                }
                None => Ok(stream),
            }
        };
        let stream = timeout(CONNECT_TIMEOUT, opening)
            .await
            .unwrap_or_else(|elapsed| Err(elapsed.into()));
        let stream =
            parking_lot::Mutex::new(Some(stream.map_err(|error| server.unreachable(error))?));
        let take = async move |_uri, _runtime| {
            stream
                .lock()
                .take()
                .ok_or_else(|| std::io::Error::from(std::io::ErrorKind::NotConnected).into())
        };
        let properties = ConnectionProperties::default().with_connection_name("tidegate".into());
        Connection::connector(uri, runtime, take, properties)
            .await
            .map_err(|error| server.unreachable(error))
    }

    /// Opens a channel on a shared connection. A connection that has no channel left is replaced, and stays open for
    /// those that it has.
    async fn channel(
        &self,
        shared: &SharedConnection<Connection>,
    ) -> Result<Channel, EndpointError> {
        let connection = shared
            .get(
                |connection| connection.status().connected(),
                async || self.connect().await,
            )
            .await?;
        if let Ok(channel) = connection.create_channel().await {
            return Ok(channel);
        }
        let other = shared
            .get(
                |current| !std::ptr::eq(current, &*connection),
                async || self.connect().await,
            )
            .await?;
        other
            .create_channel()
            .await
            .map_err(EndpointError::unreachable)
    }
}

impl Broker for RabbitMq {
    fn connector(self: Arc<Self>, worker: &MessageWorker) -> Rc<dyn Connector> {
        Rc::new(RabbitConnector {
            rabbit: self,
            subscribers: SharedConnection::new(),
            publishers: SharedConnection::new(),
            publisher: SharedConnection::new(),
            ambient: Arc::clone(&worker.parts.services.ambient),
            tasks: worker.tasks.clone(),
        })
    }
}

impl Connector for RabbitConnector {
    fn subscribe<'a>(
        &'a self,
        request: SubscribeRequest<'a>,
    ) -> LocalBoxFuture<'a, Result<Subscription, EndpointError>> {
        async move {
            let exchange = self.rabbit.consumer.name(request.attributes)?;
            let key = short(request.topics.first().map_or("", Text::as_str))?;
            let queue = short(&format!(
                "gravitee/gio-gateway/{}/{}",
                request.client_identifier,
                request.state_name(exchange.as_str())
            ))?;
            let channel = self.rabbit.channel(&self.subscribers).await?;
            self.rabbit.consumer.declare(&exchange, &channel).await?;

            // Always durable: RabbitMQ 4 deprecates other queues that several connections share.
            let options = QueueDeclareOptions {
                durable: true,
                auto_delete: request.qos == Qos::None,
                ..Default::default()
            };
            let mut arguments = FieldTable::default();
            arguments.insert("x-expires".into(), AMQPValue::LongInt(QUEUE_EXPIRY_MS));
            channel
                .queue_declare(queue.clone(), options, arguments)
                .await?;
            channel
                .queue_bind(
                    queue.clone(),
                    exchange,
                    key,
                    Default::default(),
                    FieldTable::default(),
                )
                .await?;
            channel.basic_qos(WINDOW, Default::default()).await?;
            let consumer = channel
                .basic_consume(queue, "".into(), Default::default(), FieldTable::default())
                .await?;

            let (deliveries, acknowledged, subscription) = delivery_channel();
            self.tasks.spawn_local(consume(
                channel,
                consumer,
                deliveries,
                acknowledged,
                Arc::clone(&self.ambient),
            ));
            Ok(subscription)
        }
        .boxed_local()
    }

    fn publish<'a>(
        &'a self,
        key: &'a str,
        message: &'a Message,
        attributes: &'a Attributes,
    ) -> LocalBoxFuture<'a, Result<(), EndpointError>> {
        async move {
            let exchange = &self.rabbit.producer;
            let (name, key, properties) = (
                exchange.name(attributes)?,
                short(key)?,
                convert::properties(message)?,
            );
            let open = async || {
                let channel = self.rabbit.channel(&self.publishers).await?;
                channel.confirm_select(Default::default()).await?;
                Ok(Publisher {
                    channel,
                    declared: RefCell::default(),
                })
            };
            let publisher = self
                .publisher
                .get(|publisher| publisher.channel.status().connected(), open)
                .await?;
            // An auto-delete exchange disappears with its last subscriber.
            if exchange.options.auto_delete || publisher.declared.borrow().as_ref() != Some(&name) {
                exchange.declare(&name, &publisher.channel).await?;
                publisher.declared.replace(Some(name.clone()));
            }
            let confirmation = publisher
                .channel
                .basic_publish(name, key, Default::default(), message.payload(), properties)
                .await?
                .await
                .map_err(|error| convert::publish_error(error, message))?;
            confirmation
                .is_ack()
                .then_some(())
                .ok_or_else(|| EndpointError::rejected("the broker did not confirm the message"))
        }
        .boxed_local()
    }
}

/// Passes deliveries on until the client leaves. Closing the channel requeues those that it has not acknowledged.
async fn consume(
    channel: Channel,
    mut consumer: Consumer,
    deliveries: DeliverySender<Acker>,
    mut acknowledged: Acknowledged<Acker>,
    ambient: Arc<dyn Ambient>,
) {
    let receiving = async {
        loop {
            match consumer.next().await {
                Some(Ok(mut delivery)) => {
                    deliveries
                        .deliver(convert::message(&mut delivery, &*ambient), delivery.acker)
                        .await
                }
                Some(Err(error)) => return error.into(),
                None => return EndpointError::disconnected("the broker cancelled the consumer"),
            }
        }
    };
    let acknowledging = async {
        while let Some(acker) = acknowledged.recv().await {
            // A failure of the channel reaches the consumer too.
            let _ = timeout(WRITE_TIMEOUT, acker.ack(Default::default())).await;
        }
    };
    tokio::select! {
        error = receiving => deliveries.fail(error).await,
        () = acknowledging => {}
    }
    // It may be closed already.
    let _ = timeout(WRITE_TIMEOUT, channel.close(200, "".into())).await;
}
