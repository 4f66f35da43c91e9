//! Connections whose permissions change.

use std::{sync::Arc, time::Duration};

use serde_json::{Value, json};
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::ApiKey;
use tidegate_model::{
    ApiId, DictionaryObject, PropertiesObject, SharedObjects, SharedPolicyGroupObject,
};

use crate::{
    broker::{Broker, FrameStream},
    edge::{Edge, open_api},
    heartbeat, response_frame,
};

/// An API whose admission depends on a dictionary, a dynamic property and a group.
fn api(broker: &Broker) -> Value {
    let condition = |text: &str| json!({"policy": "kafka-client-rules", "configuration": {"conditions": [{"condition": text}]}});
    let mut definition = open_api("orders", broker.address);
    definition["flows"] = json!([{"name": "rights", "connect": [
        condition("{#dictionaries['rights']['all'] != 'no'}"),
        condition("{#properties['open'] != 'no'}"),
        {"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": "clients"}},
    ]}]);
    definition
}

/// Shared objects, with `word` set at one location.
fn shared(location: &str, word: &str) -> SharedObjects {
    let at = |own: &str| if own == location { word } else { "" }.to_owned();
    let dictionary = |key: &str| {
        Arc::new(DictionaryObject {
            id: key.to_owned(),
            key: key.to_owned(),
            entries: [("all".to_owned(), at(key))].into(),
        })
    };
    let entries = ["open", "other"].map(|key| (key.to_owned(), at(key)));
    let steps = json!([{
        "policy": "kafka-client-rules",
        "configuration": {"conditions": [{"condition": format!("{{#client.id != '{}'}}", at("group"))}]},
    }]);
    SharedObjects {
        groups: vec![Arc::new(SharedPolicyGroupObject {
            id: "clients".to_owned(),
            definition: json!({
                "name": "Clients", "apiType": "native", "phase": "connect", "steps": steps,
            }),
            deployment_number: 1,
        })],
        dictionaries: vec![dictionary("rights"), dictionary("prices")],
        properties: vec![Arc::new(PropertiesObject {
            api: ApiId::parse("orders").unwrap(),
            entries: entries.into(),
        })],
        ..SharedObjects::default()
    }
}

/// A client with its broker.
struct Connected(FrameStream, FrameStream);

impl Connected {
    async fn new(edge: &Edge, broker: &mut Broker) -> Self {
        Self::to("orders", edge, broker).await
    }

    async fn to(api: &str, edge: &Edge, broker: &mut Broker) -> Self {
        let mut client = FrameStream::connect(edge.port_of(api)).await;
        client.send(&heartbeat(1)).await;
        let mut upstream = broker.accept().await;
        upstream.receive().await.unwrap();
        upstream
            .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 1))
            .await;
        client.receive().await.unwrap();
        Self(client, upstream)
    }

    async fn is_served(&mut self) {
        let Self(client, upstream) = self;
        client.send(&heartbeat(2)).await;
        assert_eq!(upstream.receive().await.unwrap(), heartbeat(2));
        upstream
            .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 2))
            .await;
        client.receive().await.unwrap();
    }
}

#[tokio::test]
async fn shared_object_change_closes_dependent_connections() {
    let mut broker = Broker::start().await;
    let definition = [api(&broker)];
    let edge = Edge::start(&[], None, KafkaLimits::default());
    edge.deploy_with(&definition, shared("", ""));
    for location in ["rights", "open", "group"] {
        let mut connected = Connected::new(&edge, &mut broker).await;
        // Values that the API does not read.
        for other in ["prices", "other"] {
            edge.deploy_with(&definition, shared(other, location));
            connected.is_served().await;
        }
        edge.deploy_with(&definition, shared(location, "changed"));
        assert_eq!(connected.0.receive().await, None, "{location}");
        edge.deploy_with(&definition, shared("", ""));
    }
}

/// Longer than a test takes.
const HOUR: Duration = Duration::from_secs(3600);

// The edges of the next tests have one thread: once it has closed one connection, it has checked
// the others too.

#[tokio::test]
async fn grace_period_keeps_connections_on_old_rules() {
    for (location, other) in [
        // The advertised broker names would no longer resolve.
        ("/listeners/0/host", "sales"),
        // It has not presented the credentials that are now required.
        ("/plans/0/security/type", "api-key"),
    ] {
        let mut broker = Broker::start().await;
        let mut definition = open_api("orders", broker.address);
        let apis = [definition.clone(), open_api("stock", broker.address)];
        let edge = Edge::start_as(&apis, None, |parts| {
            parts.limits.config_grace_period = HOUR;
            parts.threads = 1;
        });
        let mut connected = Connected::new(&edge, &mut broker).await;
        let mut undeployed = Connected::to("stock", &edge, &mut broker).await;
        definition["properties"] = json!([{"key": "a", "value": "b"}]);
        edge.deploy(&[definition.clone()]);
        assert_eq!(undeployed.0.receive().await, None);
        connected.is_served().await;

        *definition.pointer_mut(location).unwrap() = json!(other);
        edge.deploy(&[definition]);
        assert_eq!(connected.0.receive().await, None, "{location}");
    }
}

#[tokio::test]
async fn a_moved_topic_ends_the_grace_period() {
    let mut broker = Broker::start().await;
    let mut definition = crate::members::mapped(&broker, &[("orders", "{#api.properties['log']}")]);
    definition["properties"] = json!([{"key": "log", "value": "a"}]);
    let apis = [definition.clone(), open_api("stock", broker.address)];
    let edge = Edge::start_as(&apis, None, |parts| {
        parts.limits.config_grace_period = HOUR;
        parts.threads = 1;
    });
    let mut connected = Connected::new(&edge, &mut broker).await;
    let mut undeployed = Connected::to("stock", &edge, &mut broker).await;
    definition["flows"][0]["name"] = json!("renamed");
    edge.deploy(&[definition.clone()]);
    assert_eq!(undeployed.0.receive().await, None);
    connected.is_served().await;

    definition["properties"][0]["value"] = json!("b");
    edge.deploy(&[definition]);
    assert_eq!(connected.0.receive().await, None);
}

#[tokio::test]
async fn revoked_client_gets_no_in_flight_responses() {
    for is_stop in [false, true] {
        let mut broker = Broker::start().await;
        let mut definition = open_api("orders", broker.address);
        let edge = Edge::start_as(&[definition.clone()], None, |parts| {
            // Nothing else closes the connection.
            parts.limits.close_grace_period = HOUR;
            parts.limits.response_timeout = HOUR;
            parts.limits.drain_timeout = HOUR;
            parts.threads = 1;
        });
        let mut idle = Connected::new(&edge, &mut broker).await;
        let Connected(mut client, mut upstream) = Connected::new(&edge, &mut broker).await;
        client.send(&heartbeat(2)).await;
        upstream.receive().await.unwrap();
        // The connection closes after the response.
        if is_stop {
            edge.edge.stop();
        } else {
            definition["properties"] = json!([{"key": "a", "value": "b"}]);
            edge.deploy(&[definition.clone()]);
        }
        assert_eq!(idle.0.receive().await, None);
        definition["plans"][0]["id"] = json!("orders-other");
        edge.deploy(&[definition]);
        assert_eq!(client.receive().await, None);
    }
}

#[tokio::test]
async fn encryption_starts_without_a_grace_period() {
    let mut broker = Broker::start().await;
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        parts.limits.config_grace_period = HOUR;
    });
    let mut connected = Connected::new(&edge, &mut broker).await;
    crate::properties::encryption::deploy_encrypted(&edge, open_api("orders", broker.address));
    assert_eq!(connected.0.receive().await, None);
}

#[tokio::test]
async fn a_group_that_lets_clients_avoid_masking_never_runs() {
    let names = |condition: Option<&str>| {
        let mut step = json!({"policy": "kafka-tenancy", "configuration": {"tenant": "blue"}});
        if let Some(condition) = condition {
            step["condition"] = json!(condition);
        }
        SharedObjects {
            groups: vec![Arc::new(SharedPolicyGroupObject {
                id: "names".to_owned(),
                definition: json!({"name": "Names", "apiType": "native", "phase": "interact", "steps": [step]}),
                deployment_number: 1,
            })],
            ..SharedObjects::default()
        }
    };
    let broker = Broker::start().await;
    let mut definition = open_api("orders", broker.address);
    definition["flows"] = json!([{
        "interact": [{"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": "names"}}],
        "subscribe": [{"policy": "kafka-data-masking", "configuration": {"policies": [{"fields": ["a"]}], "topics": ["orders"]}}],
    }]);
    let (edge, apis) = (Edge::start(&[], None, KafkaLimits::default()), [definition]);
    for has_previous_version in [false, true] {
        let rejections = edge.try_deploy(&apis, names(Some("{#client.id == 'a'}")));
        assert!(
            rejections.concat().contains("brokerTopics"),
            "{rejections:?}"
        );
        assert_eq!(
            edge.live.load().api("orders").is_some(),
            has_previous_version
        );
        edge.deploy_with(&apis, names(None));
    }
}

#[tokio::test]
async fn a_masking_group_cannot_depend_on_the_clients_name_for_a_renamed_topic() {
    let broker = Broker::start().await;
    let edge = Edge::start(&[], None, KafkaLimits::default());
    for conditional in 0..2 {
        let mut steps = [
            json!({"policy": "kafka-data-masking", "configuration": {"policies": [{"fields": ["a"]}]}}),
            json!({"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": "masks"}}),
        ];
        steps[conditional]["messageCondition"] = json!("{#message.topic == 'blue.orders'}");
        let [inner, outer] = steps;
        let shared = SharedObjects {
            groups: vec![Arc::new(SharedPolicyGroupObject {
                id: "masks".to_owned(),
                definition: json!({"name": "Masks", "apiType": "native", "phase": "subscribe", "steps": [inner]}),
                deployment_number: 1,
            })],
            ..SharedObjects::default()
        };
        let mut definition = open_api("orders", broker.address);
        definition["flows"] = json!([{
            "interact": [{"policy": "kafka-tenancy", "configuration": {"tenant": "blue"}}],
            "subscribe": [outer],
        }]);
        let rejections = edge.try_deploy(&[definition], shared).concat();
        assert!(rejections.contains("#message.brokerTopic"), "{rejections}");
    }
}
