//! Looking at a cluster: what its brokers can do and where they are, on a connection of the edge's own. Whether a cluster is
//! there does not depend on clients.

use std::{
    io,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use tidegate_kafka_codec::{
    ApiKey, Direction, ReadError, RequestHead, Struct, Text, Value, layout, request, response_body,
};
use tidegate_model::ApiId;
use tidegate_policy::Services;
use tokio::task::JoinSet;

use super::{
    ConnectError, Link, Offer,
    brokers::Brokers,
    state::{Address, Cluster},
};
use crate::login::{Ask, LoginError};

/// How often a cluster that is well is looked at.
const LOOK_EVERY: Duration = Duration::from_secs(60);
/// Least time between two looks, however many clients want one.
const PAUSE_LEAST: Duration = Duration::from_millis(100);
/// Most time between two attempts at a cluster that is not reached.
const PAUSE_MOST: Duration = Duration::from_secs(2);
/// Brokers that are asked at a time what they can do.
const ASKED_MAX: usize = 16;
/// What the edge calls itself.
const CLIENT_ID: &str = "tidegate";
/// The newest version of requests about versions that does not say where the edge thinks it is.
const API_VERSIONS: i16 = 4;
/// The newest version of requests for metadata that is needed.
const METADATA: i16 = 12;
/// A version of requests for configurations that all brokers have.
const DESCRIBE_CONFIGS: i16 = 1;

/// Why a cluster could not be looked at.
#[derive(Debug, thiserror::Error)]
pub(super) enum LookError {
    #[error(transparent)]
    Connect(#[from] ConnectError),
    #[error("the connection broke: {0}")]
    Io(#[from] io::Error),
    #[error("the edge is not let in: {0}")]
    Login(#[from] LoginError),
    #[error("unreadable answer: {0}")]
    Unreadable(#[from] ReadError),
}

/// Looks at a cluster again and again, also when somebody wants to know more.
pub(crate) async fn keep_looking(cluster: Arc<Cluster>, api: ApiId, services: Services) {
    let mut pause = PAUSE_LEAST;
    loop {
        let looked = look(&cluster, &services).await;
        cluster.looked.send_modify(|count| *count += 1);
        let had_failed = pause > PAUSE_LEAST;
        match &looked {
            Ok(()) if had_failed => {
                tracing::info!(
                    tidegate.api.id = api.as_str(),
                    "Kafka cluster reached again"
                );
            }
            Err(error) if !had_failed => {
                tracing::warn!(%error, tidegate.api.id = api.as_str(), "Kafka cluster not reached");
            }
            Ok(()) | Err(_) => {}
        }
        let is_well = looked.is_ok();
        pause = if is_well {
            PAUSE_LEAST
        } else {
            (pause * 2).min(PAUSE_MOST)
        };
        tokio::time::sleep(pause).await;
        if is_well {
            let wanted = cluster.wanted.notified();
            let _ = tokio::time::timeout(LOOK_EVERY, wanted).await;
        }
    }
}

pub(super) async fn look(cluster: &Arc<Cluster>, services: &Services) -> Result<(), LookError> {
    if let Some(certificates) = &cluster.certificates {
        let certificates = Arc::clone(certificates);
        // It fails only at a stop.
        let _ = tokio::task::spawn_blocking(move || certificates.refresh()).await;
    }
    let mut link = Link::open(cluster, None).await?;
    let offer = ask_versions(&mut link).await?;
    let (_, last) = offer.versions(ApiKey::METADATA).unwrap_or_default();
    // Clients are told what brokers can do even if the edge alone may not log in.
    cluster.brokers.lock().told(&link.address, offer);
    let learned = learn(cluster, &mut link, last.min(METADATA), services).await;
    // Nobody who waits for that has to wait for brokers that may be down.
    cluster.looked.send_modify(|count| *count += 1);
    ask_others(cluster).await;
    learned
}

/// Logs in and asks for the brokers of the cluster.
async fn learn(
    cluster: &Cluster,
    link: &mut Link,
    version: i16,
    services: &Services,
) -> Result<(), LookError> {
    let Ok(login) = cluster.login.bind(&link.address.0, None) else {
        // Only clients have credentials. What they are told says where brokers are.
        return Ok(());
    };
    login.log_in(link, services).await?;
    // No topics; brokers are what matters.
    let body = ask_metadata(link, version, Vec::new()).await?;
    // Brokers tell of no configuration but their own.
    let asked = remember(&mut cluster.brokers.lock(), &body, &link.address);
    if let Some(node) = asked {
        let creates = ask_whether_it_creates_topics(link, node).await;
        let creates = creates.unwrap_or_default();
        cluster.creates_topics.store(creates, Ordering::Relaxed);
    }
    Ok(())
}

/// Asks where the brokers are on the connection of a client, for a cluster that lets only clients in.
pub(crate) async fn find_brokers(cluster: &Cluster, link: &mut Link) -> io::Result<()> {
    let offer = cluster.brokers.lock().offer(None);
    let offered = offer.and_then(|offer| offer.versions(ApiKey::METADATA));
    let (_, last) = offered.unwrap_or_default();
    let body = ask_metadata(link, last.min(METADATA), Vec::new()).await;
    let body = body.map_err(io::Error::other)?;
    remember(&mut cluster.brokers.lock(), &body, &link.address);
    Ok(())
}

/// Takes over what metadata say of the cluster. Gives the broker at `address`, which has said it, if one can ask it for its
/// configuration.
fn remember(brokers: &mut Brokers, metadata: &Struct, address: &Address) -> Option<i32> {
    let mut nodes = Vec::new();
    for broker in metadata.structs("Brokers") {
        let number = |name| broker.int(name);
        let node = number("NodeId").and_then(|node| i32::try_from(node).ok());
        let port = number("Port").and_then(|port| u16::try_from(port).ok());
        if let (Some(node), Some(host), Some(port)) = (node, broker.text("Host"), port) {
            brokers.learn(node, host, port);
            nodes.push(node);
        }
    }
    brokers.keep(&nodes);
    if let Some(id) = metadata.text("ClusterId") {
        brokers.name(id);
    }
    let mut reached = nodes.into_iter();
    let reached = reached.find(|node| brokers.address(*node).as_ref() == Some(address));
    let offer = brokers.offer(reached)?;
    reached.filter(|_| offer.versions(ApiKey::DESCRIBE_CONFIGS).is_some())
}

/// Asks a broker whether it creates topics that somebody asks for. One that keeps that to itself says nothing of it.
async fn ask_whether_it_creates_topics(link: &mut Link, node: i32) -> Result<bool, LookError> {
    let body = ask(link, ApiKey::DESCRIBE_CONFIGS, DESCRIBE_CONFIGS, |body| {
        let layout = body.layout();
        let resources = layout
            .fields()
            .iter()
            .find(|field| field.name == "Resources");
        let Some(layout) = resources.and_then(|field| field.shape.layout()) else {
            return;
        };
        let setting = Value::from("auto.create.topics.enable".to_owned());
        let mut broker = Struct::blank(layout);
        broker.set("ResourceType", Value::Int(4));
        broker.set("ResourceName", Value::from(node.to_string()));
        broker.set("ConfigurationKeys", Value::List(vec![setting]));
        body.set("Resources", Value::List(vec![Value::Struct(broker)]));
    });
    let body = body.await?;
    let mut settings = body
        .structs("Results")
        .flat_map(|result| result.structs("Configs"));
    Ok(settings.any(|setting| setting.text("Value") == Some("true")))
}

/// Asks brokers what they can do that have not said it yet: one that is new or was upgraded differs from the others.
async fn ask_others(cluster: &Arc<Cluster>) {
    let unasked = cluster.brokers.lock().unasked();
    for addresses in unasked.chunks(ASKED_MAX) {
        let mut asked = JoinSet::new();
        for address in addresses {
            let (cluster, address) = (Arc::clone(cluster), address.clone());
            asked.spawn_local(async move {
                let mut link = Link::reach(&cluster, address).await?;
                let offer = ask_versions(&mut link).await?;
                cluster.brokers.lock().told(&link.address, offer);
                Ok::<_, LookError>(())
            });
        }
        while let Some(asked) = asked.join_next().await {
            if let Ok(Err(error)) = asked {
                tracing::debug!(%error, "a Kafka broker does not say what it can do");
            }
        }
    }
}

/// Asks for versions as newly as the broker can answer: one that does not know a version says so in the oldest layout.
async fn ask_versions(link: &mut Link) -> Result<Offer, LookError> {
    for version in (0..=API_VERSIONS).rev() {
        let body = ask(link, ApiKey::API_VERSIONS, version, |body| {
            let name = |text: &str| Value::from(text.to_owned());
            body.set("ClientSoftwareName", name(CLIENT_ID));
            body.set("ClientSoftwareVersion", name(env!("CARGO_PKG_VERSION")));
        });
        match body.await {
            Ok(body) if body.int("ErrorCode") == Some(0) => return Ok(Offer::read(&body)),
            Ok(_) | Err(LookError::Unreadable(_)) => {}
            Err(error) => return Err(error),
        }
    }
    Err(LookError::Unreadable(ReadError::Unknown))
}

/// Asks what the topics with some ids are called, and has the cluster remember it. Brokers without such questions leave them
/// unanswered.
pub(crate) async fn resolve(
    cluster: &Cluster,
    ids: &[[u8; 16]],
    link: &mut impl Ask,
) -> io::Result<()> {
    let offer = cluster.brokers.lock().offer(None);
    let offered = offer.and_then(|offer| offer.versions(ApiKey::METADATA));
    let element = layout(Direction::Request, ApiKey::METADATA, METADATA).and_then(|layout| {
        layout
            .fields()
            .get(layout.position("Topics")?)?
            .shape
            .layout()
    });
    let Some(element) = element.filter(|_| offered.is_some_and(|(_, last)| last >= METADATA))
    else {
        return Ok(());
    };
    let topics = ids.iter().map(|id| {
        let mut topic = Struct::blank(element);
        topic.set("TopicId", Value::Uuid(*id));
        topic.set("Name", Value::Null);
        Value::Struct(topic)
    });
    let body = match ask_metadata(link, METADATA, topics.collect()).await {
        Ok(body) => body,
        Err(LookError::Io(error)) => return Err(error),
        Err(error) => return Err(io::Error::new(io::ErrorKind::InvalidData, error)),
    };
    for topic in body.structs("Topics") {
        let id = topic.get("TopicId").and_then(Value::as_id);
        if let (Some(id), Some(Value::Text(name))) = (id, topic.get("Name")) {
            cluster.learn_topic(id, name);
        }
    }
    Ok(())
}

async fn ask_metadata(
    link: &mut impl Ask,
    version: i16,
    topics: Vec<Value>,
) -> Result<Struct, LookError> {
    ask(link, ApiKey::METADATA, version, |body| {
        body.set("Topics", Value::List(topics));
        body.set("AllowAutoTopicCreation", Value::Bool(false));
    })
    .await
}

async fn ask(
    link: &mut impl Ask,
    key: ApiKey,
    version: i16,
    fill: impl FnOnce(&mut Struct),
) -> Result<Struct, LookError> {
    let layout = layout(Direction::Request, key, version).ok_or(ReadError::Unknown)?;
    let mut body = Struct::blank(layout);
    fill(&mut body);
    let answer = link.ask(request(&head(key, version), &body)).await?;
    Ok(response_body(&answer, key, version)?)
}

fn head(key: ApiKey, version: i16) -> RequestHead {
    RequestHead {
        key,
        version,
        correlation: 0,
        client_id: Some(Text::from_static_str(CLIENT_ID)),
        body: 0,
    }
}
