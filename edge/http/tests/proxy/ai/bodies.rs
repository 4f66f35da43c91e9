//! Steps decide on the same body that the provider gets.

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{api, flow};

use super::fixture::{USAGE, llm_api, responding, step};
use crate::{client::send, edge::Edge, upstream::Upstream};

fn guarded(provider: &Upstream, guard: &Value) -> Edge {
    let mut definition = llm_api(&[&provider.url()]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &json!([guard]), &json!([]))]);
    Edge::serving(vec![definition])
}

fn status(edge: &Edge, content_type: &str, fields: &str) -> u16 {
    let body = format!(r#"{{"model":"m",{fields}}}"#);
    send(
        edge.address,
        "POST",
        "/ai/v1/chat/completions",
        &[("content-type", content_type)],
        &body,
    )
    .status
}

#[test]
fn no_other_field_hides_a_field_from_a_condition() {
    let provider = responding(200, USAGE);
    let mut deny = step(
        "policy-interrupt",
        &json!({"errorKey": "DENIED", "message": "Denied"}),
    );
    deny["condition"] = json!("{#request.jsonContent.tier == 'dear'}");
    let edge = guarded(&provider, &deny);
    let deep = format!(r#""a":{}{}"#, "[".repeat(200), "]".repeat(200));
    for (other, expected) in [
        (r#""user":"cut \ud83d""#, [500, 200]),
        (r#""seed":1e999"#, [500, 200]),
        (deep.as_str(), [500, 400]),
        (r#""tier":"cheap""#, [400, 400]),
    ] {
        let found = ["dear", "cheap"].map(|tier| {
            status(
                &edge,
                "application/json",
                &format!(r#""tier":"{tier}",{other}"#),
            )
        });
        assert_eq!(found, expected, "{other}");
    }
}

#[test]
fn a_prompt_is_json_for_steps_whatever_its_content_type() {
    let provider = responding(200, USAGE);
    let edge = guarded(
        &provider,
        &step("json-threat-protection", &json!({"maxArraySize": 1})),
    );
    assert_eq!(
        [r#""a":[1]"#, r#""a":[1,2]"#].map(|field| status(&edge, "text/plain", field)),
        [200, 400]
    );
}

#[test]
fn lenient_syntax_hides_no_field_from_a_condition() {
    let backend = responding(200, "{}");
    let deny = |value: &str| {
        let mut deny = step(
            "policy-interrupt",
            &json!({"errorKey": "NO", "message": "no"}),
        );
        deny["condition"] = json!(format!("{{{value} == 'dear'}}"));
        deny
    };
    let attribute = json!({"name": "tier", "value": "{#request.jsonContent['tier']}"});
    let assign = step(
        "policy-assign-attributes",
        &json!({"attributes": [attribute]}),
    );
    let copy = step("transform-headers", &json!({"addHeaders": [attribute]}));
    for (steps, expected) in [
        (json!([deny("#request.jsonContent.tier")]), [400, 400, 200]),
        (
            json!([deny("#jsonPath(#request.content, '$.tier')")]),
            [400; 3],
        ),
        (
            json!([assign, deny("#context.attributes['tier']")]),
            [400, 400, 200],
        ),
        (
            json!([copy, deny("#request.headers.getFirst('tier')")]),
            [400, 400, 200],
        ),
        (
            json!([step(
                "rate-limit",
                &json!({"rate": {"limit": 9, "key": attribute["value"]}})
            )]),
            [400, 400, 200],
        ),
        (json!([copy]), [200; 3]),
    ] {
        let mut definition = api("api", "/a", &[&backend.url()]);
        definition["flows"] = json!([flow("/", "STARTS_WITH", &steps, &json!([]))]);
        let edge = Edge::serving(vec![definition]);
        let bodies = [r#"{"tier":"dear"}{}"#, "/**/{tier:'dear'}", "{}\n{}\n"];
        let found = bodies.map(|body| send(edge.address, "POST", "/a", &[], body).status);
        assert_eq!(found, expected, "{steps}");
    }
    let mut definition = api("api", "/a", &[&backend.url()]);
    definition["flows"] = json!([{"response": [deny("#request.jsonContent.tier")]}]);
    let edge = Edge::serving(vec![definition]);
    assert_eq!(
        send(edge.address, "POST", "/a", &[], "{tier:'dear'}").status,
        400
    );
}
