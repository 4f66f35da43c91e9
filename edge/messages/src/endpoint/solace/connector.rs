//! Connects, subscribes and publishes.

use std::{collections::HashMap, convert::Infallible, rc::Rc, sync::Arc, time::Duration};

use fe2o3_amqp::{
    Connection, Receiver, Sender, Session,
    connection::ConnectionHandle,
    link::{delivery::DeliveryInfo, receiver::CreditMode},
    sasl_profile::SaslProfile,
    session::SessionHandle,
    types::{
        messaging::{Body, Source, TerminusDurability, TerminusExpiryPolicy},
        primitives::{Symbol, Value},
    },
};
use futures::{
    FutureExt as _,
    future::{LocalBoxFuture, join_all, select_all},
};
use tidegate_edge_core::compile::{ApiRejection, rejection};
use tidegate_expression::{Ambient, Text};
use tidegate_model::api::{BrokerServer, Qos, SslOptions};
use tidegate_policy::{Attributes, Message};
use tokio::{sync::Mutex, time::timeout};
use tokio_util::task::TaskTracker;
use url::Url;

use super::convert;
use crate::{
    MessageWorker,
    endpoint::{
        Connector, EndpointError, SubscribeRequest, Subscription,
        connector::Broker,
        delivery_channel::{Acknowledged, DeliverySender, WINDOW, delivery_channel},
        server::{DeployScope, Server, SharedConnection},
        topics::TopicRules,
    },
};

pub(in crate::endpoint) static TOPICS: TopicRules = TopicRules {
    attributes: [&[], &[]],
    is_list: false,
    // A colon or a leading slash would name a queue.
    is_plain: |text| !text.starts_with('/') && !text.contains(['*', '>', '#', '+', ':']),
};

/// Time for an acknowledgement to be sent, or a connection to be closed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// A broker that sends nothing for this long is considered gone.
const IDLE_TIMEOUT_MS: u32 = 60_000;
/// A publisher's connection is replaced when it has this many links, one per topic.
const SENDERS_MAX: usize = 256;

#[derive(Debug)]
pub(in crate::endpoint) struct Solace {
    server: Server,
    is_persistent: bool,
}

#[derive(Debug)]
struct SolaceConnector {
    solace: Arc<Solace>,
    publisher: SharedConnection<Mutex<Publisher>>,
    ambient: Arc<dyn Ambient>,
    tasks: TaskTracker,
    message_bytes_max: u64,
}

/// A session, and the connection that closes when it is dropped.
struct OpenSession {
    session: SessionHandle<()>,
    connection: ConnectionHandle<()>,
}

struct Publisher {
    /// Each has its own lock, so that a link without credit holds up no other.
    senders: HashMap<String, Rc<Mutex<Option<Sender>>>>,
    open: OpenSession,
}

/// The receiver of a message, by position, and its delivery.
type Delivered = (usize, DeliveryInfo);

impl Solace {
    pub(in crate::endpoint) fn compile(
        server: &BrokerServer,
        is_persistent: bool,
        scope: &DeployScope<'_>,
    ) -> Result<Self, ApiRejection> {
        let invalid = || {
            rejection(
                &server.address.path,
                &"expected a URL such as amqp://host:5672 or amqps://host:5671",
            )
        };
        let url =
            Url::parse(scope.text(&server.address)?.trim()).map_err(|_malformed| invalid())?;
        // Definitions for Gravitee name the ports of Solace's own protocol.
        let (is_secure, port) = match (url.scheme(), url.port()) {
            ("tcp", Some(55_555)) | ("tcp" | "amqp", None) => (false, 5672),
            ("tcps", Some(55_443)) | ("tcps" | "amqps", None) => (true, 5671),
            ("tcp" | "amqp", Some(port)) => (false, port),
            ("tcps" | "amqps", Some(port)) => (true, port),
            _ => return Err(invalid()),
        };
        let ssl = is_secure.then(|| {
            server.ssl.clone().unwrap_or(SslOptions {
                hostname_verifier: true,
                trust_all: false,
                trust_store: None,
                key_store: None,
            })
        });
        let server = scope.server_at(
            url.host_str().ok_or_else(invalid)?,
            port,
            ssl.as_ref(),
            server,
        )?;
        Ok(Self {
            server,
            is_persistent,
        })
    }

    async fn connect(&self) -> Result<OpenSession, EndpointError> {
        let server = &self.server;
        let profile = server
            .login
            .as_ref()
            .map_or(SaslProfile::Anonymous, |(user, password)| {
                SaslProfile::Plain {
                    username: user.clone(),
                    password: password.expose().clone(),
                }
            });
        let stream = server
            .connect()
            .await
            .map_err(|error| server.unreachable(error))?;
        let builder = Connection::builder()
            .container_id(format!("tidegate-{:016x}", rand::random::<u64>()))
            .hostname(server.virtual_host.as_deref().unwrap_or(&server.host))
            .idle_time_out(IDLE_TIMEOUT_MS)
            .sasl_profile(profile);
        let mut connection = Box::pin(builder.open_with_stream(stream))
            .await
            .map_err(|error| server.unreachable(error))?;
        let session = Box::pin(Session::begin(&mut connection))
            .await
            .map_err(|error| server.unreachable(error))?;
        Ok(OpenSession {
            session,
            connection,
        })
    }
}

/// Returns the address of a topic. One that names its kind, as `queue://orders` does, is an address already.
fn address(topic: &str) -> Result<String, EndpointError> {
    match topic {
        "" => Err(EndpointError::invalid("the endpoint has no topic")),
        _ if topic.starts_with('/') || topic.contains("://") => Ok(topic.to_owned()),
        _ => Ok(format!("topic://{topic}")),
    }
}

impl Broker for Solace {
    fn connector(self: Arc<Self>, worker: &MessageWorker) -> Rc<dyn Connector> {
        Rc::new(SolaceConnector {
            solace: self,
            publisher: SharedConnection::new(),
            ambient: Arc::clone(&worker.parts.services.ambient),
            tasks: worker.tasks.clone(),
            message_bytes_max: worker.parts.message_bytes_max as u64,
        })
    }
}

impl SolaceConnector {
    async fn attach(
        &self,
        open: &mut OpenSession,
        topic: &str,
        request: &SubscribeRequest<'_>,
    ) -> Result<Receiver, EndpointError> {
        let address = address(topic)?;
        let is_topic = address.starts_with("topic://");
        let mut source = Source::builder().address(address);
        if is_topic {
            // A shared subscription as the JMS mapping of AMQP has it, so that connections of one client split the messages.
            source = source.capabilities(["topic", "shared", "global"].map(Symbol::from).to_vec());
            if request.qos != Qos::None {
                source = source
                    .durable(TerminusDurability::UnsettledState)
                    .expiry_policy(TerminusExpiryPolicy::Never);
            }
        }
        let builder = Receiver::builder()
            .name(format!("tg{}|global", request.state_name(topic)))
            .source(source.build())
            .max_message_size(self.message_bytes_max + 64 * 1024)
            .credit_mode(CreditMode::Auto(WINDOW.into()));
        Box::pin(builder.attach(&mut open.session))
            .await
            .map_err(EndpointError::rejected)
    }
}

impl Connector for SolaceConnector {
    fn subscribe<'a>(
        &'a self,
        request: SubscribeRequest<'a>,
    ) -> LocalBoxFuture<'a, Result<Subscription, EndpointError>> {
        async move {
            address(request.topics.first().map_or("", Text::as_str))?;
            let (mut open, mut receivers) = (self.solace.connect().await?, Vec::new());
            for topic in request.topics {
                receivers.push((
                    topic.clone(),
                    self.attach(&mut open, topic, &request).await?,
                ));
            }
            let (deliveries, acknowledged, subscription) = delivery_channel();
            self.tasks.spawn_local(consume(
                open,
                receivers,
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
        topic: &'a str,
        message: &'a Message,
        _attributes: &'a Attributes,
    ) -> LocalBoxFuture<'a, Result<(), EndpointError>> {
        async move {
            let address = address(topic)?;
            let is_usable = |publisher: &Mutex<Publisher>| {
                publisher.try_lock().ok().is_none_or(|publisher| {
                    !publisher.open.session.is_ended() && publisher.senders.len() < SENDERS_MAX
                })
            };
            let open = async || {
                Ok(Mutex::new(Publisher {
                    senders: HashMap::new(),
                    open: self.solace.connect().await?,
                }))
            };
            let shared = self.publisher.get(is_usable, open).await?;

            let slot = Rc::clone(
                shared
                    .lock()
                    .await
                    .senders
                    .entry(address.clone())
                    .or_default(),
            );
            let mut slot = slot.lock().await;
            // Taken out, so that a link which fails or is interrupted is not used again.
            let mut sender = match slot.take() {
                Some(sender) => sender,
                None => {
                    let name = format!("tidegate-{:016x}", rand::random::<u64>());
                    let session = &mut shared.lock().await.open.session;
                    Box::pin(Sender::attach(session, name, address.as_str()))
                        .await
                        .map_err(EndpointError::rejected)?
                }
            };
            let outcome = sender
                .send_batchable(convert::outgoing(message, self.solace.is_persistent))
                .await
                .map_err(EndpointError::disconnected)?;
            *slot = Some(sender);
            drop(slot);
            let outcome = outcome.await.map_err(EndpointError::disconnected)?;
            // Released means that no subscriber takes it, which the other brokers do not report either.
            (outcome.is_accepted() || outcome.is_released())
                .then_some(())
                .ok_or_else(|| EndpointError::rejected(format_args!("{outcome:?}")))
        }
        .boxed_local()
    }
}

/// Passes deliveries on until the client leaves.
async fn consume(
    mut open: OpenSession,
    mut receivers: Vec<(Text, Receiver)>,
    deliveries: DeliverySender<Delivered>,
    mut acknowledged: Acknowledged<Delivered>,
    ambient: Arc<dyn Ambient>,
) {
    let disposers: Vec<_> = receivers
        .iter()
        .map(|(_, receiver)| receiver.disposer())
        .collect();
    let receiving = receivers
        .iter_mut()
        .enumerate()
        .map(|(index, (topic, receiver))| {
            receive(index, topic, receiver, &deliveries, &*ambient).boxed_local()
        });
    let acknowledging = async {
        while let Some((index, delivery)) = acknowledged.recv().await {
            // A failure of the link reaches its receiver too.
            let _ = timeout(WRITE_TIMEOUT, disposers[index].accept(delivery)).await;
        }
    };
    tokio::select! {
        (Err(error), ..) = select_all(receiving) => deliveries.fail(error).await,
        () = acknowledging => {}
    }
    let closing = async {
        // Detached and not closed, which would delete a durable subscription.
        join_all(receivers.into_iter().map(|(_, receiver)| receiver.detach())).await;
        let _ = open.session.end().await;
        open.connection.close().await
    };
    // The connection may be gone already.
    let _ = timeout(WRITE_TIMEOUT, Box::pin(closing)).await;
}

async fn receive(
    index: usize,
    topic: &Text,
    receiver: &mut Receiver,
    deliveries: &DeliverySender<Delivered>,
    ambient: &dyn Ambient,
) -> Result<Infallible, EndpointError> {
    loop {
        let (delivery, message) = receiver
            .recv::<Body<Value>>()
            .await
            .map_err(EndpointError::disconnected)?
            .into_parts();
        deliveries
            .deliver(
                convert::incoming(message, topic, ambient),
                (index, delivery),
            )
            .await;
    }
}
