//! What documents become.

use serde_json::{Value, json};
use tidegate_model::{OpenapiImport, parse_openapi};

use crate::{Imported, Options, import};

const SHOP: &str = include_str!("../../../formats/wsdl/testdata/shop.wsdl");

fn imported(text: &str, target: Option<&str>) -> Result<Imported, String> {
    let options = Options {
        definition: OpenapiImport {
            target: target.map(str::to_owned),
            with_validation: true,
            ..OpenapiImport::default()
        },
        with_documentation: None,
    };
    import("file", text.as_bytes(), &options).map_err(|found| found[0].to_string())
}

fn asyncapi(server: &Value, channels: &Value) -> String {
    json!({"asyncapi": "2.6.0", "info": {"title": "T", "version": "1"}, "servers": {"s": server}, "channels": channels}).to_string()
}

#[test]
fn wsdl_has_a_group_for_each_address_and_a_page_without_them() {
    let shop = imported(SHOP, None).unwrap();
    let definition = &shop.definition;
    let target = &definition["endpointGroups"][1]["endpoints"][0]["configuration"]["target"];
    assert_eq!(target, "http://127.0.0.1:9/sums");
    let step = &definition["flows"][1]["request"][0];
    assert_eq!(
        step["configuration"]["endpoints"],
        json!({"Sums/Sums": "group-2"})
    );

    let content = shop.page.as_ref().unwrap()["spec"]["content"]
        .as_str()
        .unwrap();
    assert!(!content.contains("127.0.0.1"));
    let page = parse_openapi("page", content.as_bytes()).unwrap();
    let find = &page["paths"]["/Items/New/findItem"]["get"];
    assert_eq!(find["parameters"][0]["schema"]["type"], "array");
    let part = &page["components"]["schemas"]["Item"]["properties"]["part"];
    assert_eq!(part["items"]["$ref"], "#/components/schemas/Item");

    let windows = imported(&format!("\u{feff}{}", SHOP.replace('\n', "\r\n")), None).unwrap();
    assert_eq!(windows.definition, shop.definition);
}

#[test]
fn wsdl_may_declare_a_legacy_encoding_and_begin_with_blank_lines() {
    let text = SHOP
        .replace("UTF-8", "ISO-8859-1")
        .replace("things", "café");
    let (latin, _, _) = encoding_rs::WINDOWS_1252.encode(&text);
    for content in [&latin[..], text.as_bytes(), format!("\n {text}").as_bytes()] {
        let shop = import("file", content, &Options::default()).unwrap();
        assert_eq!(shop.definition["description"], "Sells café.");
    }
}

#[test]
fn addresses_of_documents_are_never_expressions() {
    let secret = "{#secrets.get('/a/b:c')}";
    let wsdl = SHOP.replace("/sums\"/>", &format!("/{secret}\"/>"));
    assert!(
        imported(&wsdl, None)
            .unwrap_err()
            .starts_with("file: Sums/Sums: ")
    );
    assert!(imported(&wsdl, Some("http://127.0.0.1:9")).is_ok());

    let server =
        json!({"protocol": "kafka", "url": "{h}", "variables": {"h": {"default": secret}}});
    let channels = json!({format!("a.{secret}"): {"publish": {}}});
    let document = asyncapi(&server, &channels);
    assert!(
        imported(&document, None)
            .unwrap_err()
            .starts_with("file: servers.s: ")
    );
    let flow = &imported(&document, Some("h:1")).unwrap().definition["flows"][0];
    let topic = &flow["request"][1]["configuration"]["attributes"][0]["value"];
    assert_eq!(topic, "a.{#request.pathParams['segment2'][0]}");
}

#[test]
fn each_protocol_has_its_endpoint() {
    for (protocol, url, kind, configuration) in [
        (
            "kafka-secure",
            "a:1,b:2",
            "kafka",
            json!({"bootstrapServers": "a:1,b:2"}),
        ),
        (
            "mqtt",
            "mqtts://a",
            "mqtt5",
            json!({"serverHost": "a", "serverPort": 8883}),
        ),
        (
            "amqp",
            "a:1/shop",
            "rabbitmq",
            json!({"serverHost": "a", "serverPort": 1, "virtualHost": "shop"}),
        ),
        (
            "solace",
            "a:1",
            "solace",
            json!({"url": "tcp://a:1", "vpnName": "default"}),
        ),
    ] {
        let document = asyncapi(
            &json!({"protocol": protocol, "url": url}),
            &json!({"a": {}}),
        );
        let group = &imported(&document, None).unwrap().definition["endpointGroups"][0];
        assert_eq!(group["type"], kind);
        assert_eq!(group["endpoints"][0]["configuration"], configuration);
    }
    let websocket = asyncapi(&json!({"protocol": "wss", "url": "a"}), &json!({"a": {}}));
    assert!(
        imported(&websocket, None)
            .unwrap_err()
            .starts_with("file: servers: wss, expected a broker")
    );
    assert!(imported(&websocket, Some("mqtt://a")).is_ok());
}

#[test]
fn what_cannot_be_served_or_validated_is_a_notice() {
    let remote = json!({"publish": {"message": {"payload": {"$ref": "other.json"}}}});
    let channels = json!({"a": remote, "/a": remote, "a/#": remote, "b": {}});
    let document = asyncapi(
        &json!({"protocol": "mqtt", "url": "h", "security": [{}]}),
        &channels,
    );
    let notices = imported(&document, None).unwrap().notices;
    let notices: Vec<_> = notices
        .iter()
        .map(|one| format!("{} {}", one.code, one.path))
        .collect();
    let expected = [
        "needs-credentials servers.s",
        "not-validated channels.a",
        "left-out channels./a",
        "left-out channels.a/#",
        "left-out channels.b",
    ];
    assert_eq!(notices, expected);
}

#[test]
fn syntax_errors_have_line_and_column() {
    for (text, expected) in [
        ("asyncapi: 3.0.0\na: b\na: c", "file:3:1: "),
        ("\n<a><b></a>", "file:2:7: "),
    ] {
        let found = imported(text, None).unwrap_err();
        assert!(found.starts_with(expected), "{found}");
    }
}
