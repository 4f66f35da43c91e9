//! Steps decide on the same body that the provider gets.

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::flow;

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
