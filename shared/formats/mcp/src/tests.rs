use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_model::api::{McpTool, PathPart};

use crate::{AccessList, Action, EventFilter, HttpCall, ListFilter, Message, UnreadableList};

#[derive(Debug)]
struct OnlyOpen;

impl AccessList for OnlyOpen {
    fn allows(&self, _: Action, name: &str) -> bool {
        name == "open"
    }
}

fn message(method: &str, params: &Value) -> Message {
    Message::parse(
        json!({"id": 1, "method": method, "params": params})
            .to_string()
            .as_bytes(),
    )
    .unwrap()
}

#[test]
fn every_use_of_a_name_is_checked() {
    for name in ["open", "secret"] {
        for (method, params) in [
            ("tools/call", json!({"name": name})),
            ("prompts/get", json!({"name": name})),
            ("resources/read", json!({"uri": name, "name": "open"})),
            (
                "completion/complete",
                json!({"ref": {"type": "ref/prompt", "name": name}}),
            ),
            (
                "subscriptions/listen",
                json!({"notifications": {"resourceSubscriptions": ["open", name]}}),
            ),
        ] {
            assert_eq!(
                message(method, &params).is_allowed(&OnlyOpen),
                name == "open",
                "{method}"
            );
        }
    }
    assert!(!message("Tools/Call", &json!({"name": "open"})).is_allowed(&OnlyOpen));
}

#[test]
fn ambiguous_messages_are_rejected() {
    for body in [
        r#"[{"method":"ping"}]"#,
        r#"{"method":"ping"}{}"#,
        r#"{"method":["tools/call"]}"#,
        r#"{"method":"ping","method":"tools/call"}"#,
        r#"{"method":"tools/call","params":{"name":"open","Name":"secret"}}"#,
        r#"{"method":"tools/call","params":["secret"]}"#,
    ] {
        assert_eq!(
            Message::parse(body.as_bytes()).unwrap_err().status,
            400,
            "{body}"
        );
    }
}

#[test]
fn headers_must_agree_with_the_body() {
    let call = message("tools/call", &json!({"name": "open"}));
    let check = |name: &str| {
        call.check_headers(|header| Vec::from_iter((header == "mcp-name").then(|| name.to_owned())))
    };
    assert_eq!(
        (check("open"), check("=?base64?b3Blbg==?=")),
        (Ok(()), Ok(()))
    );
    assert_eq!(check("secret").unwrap_err().code, -32020);
}

#[test]
fn lists_in_events_are_filtered_in_any_pieces() {
    let new = || EventFilter::new(ListFilter(vec![Arc::new(OnlyOpen)]), 200);
    let stream = "id: 1\r\ndata: \r\n\r\ndata: {\"result\":{\"cacheScope\":\"public\",\r\ndata: \"tools\":[{\"name\":\"secret\"},{\"name\":\"open\"}]}}\r\n\r\n";
    for size in 1..=stream.len() {
        let mut filter = new();
        let output = Vec::from_iter(
            stream
                .as_bytes()
                .chunks(size)
                .flat_map(|piece| filter.feed(piece).unwrap()),
        );
        assert_eq!(
            String::from_utf8(output).unwrap(),
            "id: 1\ndata: \n\ndata: {\"result\":{\"cacheScope\":\"private\",\"tools\":[{\"name\":\"open\"}]}}\n\n"
        );
    }
    assert_eq!(new().feed(b"data: {secret\n\n"), Err(UnreadableList));
    assert_eq!(new().feed(&[b'a'; 201]), Err(UnreadableList));
}

#[test]
fn arguments_cannot_change_the_route() {
    let tool = McpTool {
        name: "update".to_owned(),
        definition: json!({"inputSchema": {"required": ["id"]}}),
        method: "PUT".to_owned(),
        path: vec![
            PathPart::Literal("/orders/".to_owned()),
            PathPart::Argument("id".to_owned()),
        ],
        query: vec!["tag".to_owned()],
        headers: vec!["X-Note".to_owned()],
        content_type: "application/json".to_owned(),
    };
    let call = |arguments: Value| HttpCall::new(&tool, &arguments.to_string());
    let made =
        call(json!({"id": "a?b %2f", "tag": ["x&y=1", 2], "admin": true, "bodySchema": {"n": 1}}))
            .unwrap();
    assert_eq!(
        (&*made.target, &*made.body),
        ("/orders/a%3Fb%20%252f?tag=x%26y%3D1&tag=2", r#"{"n":1}"#)
    );
    for arguments in [
        json!({}),
        json!({"id": ".."}),
        json!({"id": "7/delete"}),
        json!({"id": 7, "X-Note": "a\r\nb: c"}),
        json!({"id": 7, "tag": vec![0; 9000]}),
    ] {
        assert!(call(arguments).is_err());
    }
}

#[test]
fn a_message_has_the_values_that_steps_see() {
    let parse = |params: &str| {
        Message::parse(format!(r#"{{"id":1,"method":"tools/call","params":{params}}}"#).as_bytes())
    };
    assert_eq!(
        parse(r#"{"name":"a\ud83d"}"#).unwrap().tool(),
        Some("a\u{fffd}")
    );
    assert!(parse(r#"{"name":"a","arguments":{"path":"/a","path":"/b"}}"#).is_err());
}
