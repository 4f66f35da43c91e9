//! Tests of a connection as expressions see it, and of which steps of a chain apply to it.

use std::sync::Arc;

use tidegate_expression::{Condition, Requirements, Template, Value};

use super::{
    connection::KafkaConnection,
    policy::{BindError, KafkaPolicy, KafkaStep},
};
use crate::{
    PlanInfo, SubscriptionInfo,
    chain::{Chain, CompiledStep},
    kind::CompiledPolicy,
    testing::{exchange, services},
};

fn connection() -> KafkaConnection {
    let exchange = exchange("/shop/");
    let mut connection =
        KafkaConnection::new(exchange.api, exchange.node, services().time_and_random);
    connection.plan = Some(Arc::new(PlanInfo {
        id: "gold".into(),
        name: "Gold".into(),
    }));
    connection.subscription = Some(Arc::new(SubscriptionInfo {
        id: "s-1".into(),
        application: "till".into(),
        client_id: None,
        metadata: [("team".to_owned(), "blue".to_owned())].into(),
    }));
    connection.client.software_name = Some("librdkafka".into());
    connection
}

#[test]
fn expressions_see_connection_context() {
    let mut connection = connection();
    connection.attributes.set(&"user".into(), "ada".into());
    connection.principal = Some("ada".into());
    for (expression, expected) in [
        ("{#context.attributes['plan']}", "gold"),
        ("{#context.attributes['application']}", "till"),
        ("{#context.attributes['user-id']}", "s-1"),
        ("{#context.attributes['user']}", "ada"),
        ("{#context.remoteAddress}", "127.0.0.1"),
        ("{#connection.remoteAddress}", "127.0.0.1"),
        ("{#principal}", "ada"),
        ("{#subscription.metadata['team']}", "blue"),
        ("{#client.softwareName}", "librdkafka"),
        ("{#api.properties['limit']}", "10"),
        ("{#node.id}", "edge-1"),
    ] {
        let value = Template::compile(expression)
            .unwrap()
            .evaluate(&connection)
            .unwrap();
        assert_eq!(value, Value::from(expected), "{expression}");
    }
}

#[derive(Debug)]
struct Rejecting;

impl KafkaPolicy for Rejecting {
    fn bind(&self, _connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        Ok(vec![KafkaStep::Reject("closed".to_owned())])
    }
}

fn chain(condition: &str) -> Chain {
    Chain::new(vec![CompiledStep {
        name: "Gate".into(),
        policy_id: "test",
        policy: CompiledPolicy::Kafka(Arc::new(Rejecting)),
        condition: Some(Condition::compile(condition).unwrap()),
        needs: Requirements::NONE,
    }])
}

#[test]
fn steps_apply_where_their_condition_holds() {
    let connection = Arc::new(connection());
    for (condition, steps) in [
        ("{#context.attributes['plan'] == 'gold'}", 1),
        ("{#context.attributes['plan'] == 'free'}", 0),
    ] {
        let bound = chain(condition).bind(&connection).unwrap();
        assert_eq!(bound.len(), steps, "{condition}");
    }
}

#[test]
fn failing_condition_rejects_connection() {
    let error = chain("{#context.attributes['plan'] < 5}").bind(&Arc::new(connection()));
    assert_eq!(error.unwrap_err().field, "Gate: condition");
}
