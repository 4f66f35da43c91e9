//! Tests of a record as expressions see it.

use tidegate_expression::{Template, Value};

use super::message::Message;
use crate::testing::{connection, record};

#[test]
fn expressions_see_a_record_and_its_connection() {
    let connection = connection();
    let mut record = record("k", r#"{"id": 7}"#, &[("type", "old"), ("type", "new")]);
    record.broker_topic = "blue.orders".into();
    let message = Message::new(&record, &connection);
    for (expression, expected) in [
        ("{#message.key}", Value::from("k")),
        ("{#message.content}", r#"{"id": 7}"#.into()),
        ("{#message.contentLength}", 9.into()),
        ("{#message.jsonContent.id}", 7.into()),
        ("{#jsonPath(#message.content, '$.id')}", 7.into()),
        ("{#message.headers['type']}", "new".into()),
        ("{#message.headers['type'][0]}", "old".into()),
        ("{#message.headers['other']}", Value::Null),
        ("{#message.topic}", "orders".into()),
        ("{#message.metadata['topic']}", "orders".into()),
        ("{#message.brokerTopic}", "blue.orders".into()),
        ("{#message.partition}", 3.into()),
        ("{#message.offset}", 41.into()),
        ("{#message.timestamp}", 1_700_000_000_000_i64.into()),
        ("{#subscription.metadata['team']}", "blue".into()),
    ] {
        let template = Template::compile(expression).unwrap();
        assert_eq!(
            template.evaluate(&message).unwrap(),
            expected,
            "{expression}"
        );
    }
    for failing in ["{#message.headers['type'][2]}", "{#message.other}"] {
        assert!(
            Template::compile(failing)
                .unwrap()
                .evaluate(&message)
                .is_err()
        );
    }
}
