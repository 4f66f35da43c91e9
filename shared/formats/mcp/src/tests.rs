use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_model::api::{McpTool, PathPart};

use crate::{
    AccessList, Action, EventFilter, HttpCall, IdWriter, ListFilter, Message, MethodTooLate,
    ResponseReader, ToolServer, UnreadableList, header_value,
};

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
        let output: Vec<_> = stream
            .as_bytes()
            .chunks(size)
            .flat_map(|piece| filter.feed(piece).unwrap())
            .collect();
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

/// Returns the IDs of a response, and whether it has an internal error. Neither may depend on its form or its pieces.
fn scanned(message: &str) -> (String, bool) {
    let lines = message.replace(',', ",\r\ndata:");
    let mut results = Vec::new();
    for (has_events, text) in [
        (false, message.to_owned()),
        (true, format!("\u{feff}data: {message}\n\n")),
        (
            true,
            format!("data: {{\"\r\r: \"\r\nid: {{\r\ndata:{lines}\r\n\r\n"),
        ),
    ] {
        for size in [1, 2, 3, 7, text.len()] {
            let mut reader = ResponseReader::new(has_events);
            let (mut writer, mut output) = (IdWriter::new(1024), Vec::new());
            for piece in text.as_bytes().chunks(size) {
                let written = writer.write(piece, reader.feed(piece), |id| format!("|{id}|"));
                output.extend(written.unwrap());
            }
            if !has_events {
                output.extend(writer.release());
            }
            let output = String::from_utf8(output).unwrap();
            let copied: Vec<&str> = output.split('|').step_by(2).collect();
            assert_eq!(copied.concat(), text);
            assert!(copied[1..].iter().all(|rest| rest.starts_with('"')));
            let ids: String = output.split('|').skip(1).step_by(2).collect();
            results.push((ids, reader.has_internal_error()));
        }
    }
    results.dedup();
    assert_eq!(results.len(), 1, "{message}: {results:?}");
    results.remove(0)
}

#[test]
fn only_the_ids_of_the_servers_tasks_are_found() {
    for (message, ids) in [
        (r#"{"result":{"content":["}\\",{}],"taskId":"a\""}}"#, "a\""),
        (r#"{"id":1,"result":{"task":{"ttl":5,"taskId":"a"}}}"#, "a"),
        (
            r#"{"result":{"_meta":{"io.modelcontextprotocol\/related-task":{"taskId":"a"}}}}"#,
            "a",
        ),
        (
            r#"{"method":"notifications/tasks","params":{"taskId":"a"}}"#,
            "a",
        ),
        (
            r#"{"method":"n","params":{"notifications":{"taskIds":["a","b"],"other":["c"]}}}"#,
            "ab",
        ),
        (
            r#"{"result":{"structuredContent":{"result":{"taskId":"a"},"taskId":"a"}}}"#,
            "",
        ),
        (r#"{"method":"tasks/get","params":{"taskId":"a"}}"#, ""),
        (r#"{"params":{"taskId":"a"},"method":"tasks/get"}"#, ""),
        (r#"{"params":{"taskId":"a"}}"#, ""),
        (
            r#"{"params":{"taskId":"a","method":"tasks/get"},"method":"notifications/tasks"}"#,
            "a",
        ),
        (
            r#"{"params":{"notifications":{"taskIds":["a","b"]}},"method":"n"}"#,
            "ab",
        ),
    ] {
        assert_eq!(scanned(message).0, ids, "{message}");
    }
}

#[test]
fn the_wait_for_a_method_is_bounded() {
    let start = br#"{"params":{"taskId":"a","statusMessage":"working""#;
    let findings = ResponseReader::new(false).feed(start);
    assert_eq!(
        IdWriter::new(8).write(start, findings, |id| id),
        Err(MethodTooLate)
    );
}

#[test]
fn only_an_internal_error_is_the_servers_fault() {
    for (message, is_fault) in [
        (r#"{"id":1,"error":{"code":-32603,"message":"a"}}"#, true),
        (r#"{"error": {"data": [1], "code": -32603 }}"#, true),
        (r#"{"error":{"code":-32602,"data":{"code":-32603}}}"#, false),
        (r#"{"error":{"code":-326030}}"#, false),
        (
            r#"{"result":{"isError":true,"error":{"code":-32603}}}"#,
            false,
        ),
    ] {
        assert_eq!(scanned(message).1, is_fault, "{message}");
    }
}

/// Restores the IDs that end with `+`; `None` if the message is rejected.
fn restored(body: &str) -> Option<String> {
    let message = Message::parse(body.as_bytes()).unwrap();
    let restore = |id: &str| id.strip_suffix('+').map(str::to_owned);
    let restored = message.restore_tasks(body.as_bytes(), restore).ok()??;
    String::from_utf8(restored.body.unwrap_or_else(|| body.into())).ok()
}

#[test]
fn a_request_names_only_known_tasks() {
    let meta = r#""_meta":{"io.modelcontextprotocol/related-task":{"taskId":"b+"}}"#;
    for (start, payload, is_request) in [
        (
            r#""method":"tasks/get","params""#,
            &*format!(r#"{meta}, "n":1.10, "taskId":"a+""#),
            true,
        ),
        (
            r#""method":"tasks/cancel","params""#,
            r#""taskId":"b+""#,
            true,
        ),
        (r#""method":"tools/call","params""#, meta, true),
        (
            r#""method":"subscriptions/listen","params""#,
            r#""notifications":{"taskIds":["a+","b+"]}"#,
            true,
        ),
        (r#""method":"notifications/progress","params""#, meta, false),
        (r#""id":1,"result""#, meta, false),
    ] {
        let body = format!(" {{{start}:{{{payload}}}}}");
        assert_eq!(restored(&body), Some(body.replace('+', "")));
        assert_eq!(
            restored(&body.replace("b+", "b")).is_none(),
            is_request,
            "{body}"
        );
    }
    for params in [
        "{}",
        r#"{"taskId":7}"#,
        r#"{"taskId":"a+","TaskID":"b"}"#,
        r#"{"taskId":"a+","task_id":"b"}"#,
    ] {
        let body = format!(r#"{{"method":"tasks/get","params":{params}}}"#);
        assert_eq!(restored(&body), None, "{params}");
    }
    assert_eq!(["a", "é"].map(header_value), ["a", "=?base64?w6k=?="]);
}

#[test]
fn long_numbers_keep_their_digits_in_both_directions() {
    const NUMBERS: &str = r#"{"a":12345678901234567890123,"b":[0.123456789012345678,1.5]}"#;
    let wrapped = format!(r#"{{"bodySchema":{NUMBERS}}}"#);
    for (schema, expected) in [
        (json!({}), NUMBERS),
        (json!({"properties": {"bodySchema": {}}}), wrapped.as_str()),
    ] {
        let tool = McpTool {
            name: "pay".to_owned(),
            definition: json!({"outputSchema": schema}),
            method: "POST".to_owned(),
            path: vec![PathPart::Literal("/pay".to_owned())],
            query: vec!["n".to_owned()],
            headers: Vec::new(),
            content_type: "application/json".to_owned(),
        };
        let arguments = format!(r#"{{"n":0.123456789012345678,"bodySchema":{NUMBERS}}}"#);
        let sent = HttpCall::new(&tool, &arguments).unwrap();
        assert_eq!(sent.target, "/pay?n=0.123456789012345678");
        assert_eq!(sent.body, NUMBERS);

        let server = ToolServer::new("shop", "1", vec![tool]);
        let call = message("tools/call", &json!({"name": "pay"}));
        let result = server.tool_result(&call, 200, "application/json", NUMBERS.as_bytes());
        let content = format!(r#""structuredContent":{expected}"#);
        assert!(result.contains(&content), "{result}");
    }
}
