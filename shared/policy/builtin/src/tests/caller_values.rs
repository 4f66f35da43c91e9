//! A client cannot supply a query parameter or a header that a step sets.

use serde_json::{Value, json};
use tidegate_policy::Phase;

use crate::testing::{exchange, message_exchange, run};

const ABSENT: &str = "{#context.attributes['email']}";
const SPELLINGS: &str = "u_id=x&%75_id=x&U_ID=x&u.id=x&u_id%5B%5D=x&+u_id=x&u_ids=1";
const PRESENT: &str = "{#context.attributes['api']}";

fn script(source: &str) -> (&'static str, Value) {
    ("javascript", json!({"script": source}))
}

#[test]
fn a_parameter_of_the_client_goes_and_that_of_a_step_stays() {
    let set = |value: &str| {
        (
            "transform-queryparams",
            json!({"addQueryParameters": [{"name": "u_id", "value": value}]}),
        )
    };
    let remove = (
        "transform-queryparams",
        json!({"removeQueryParameters": ["u_id"]}),
    );
    let reread = ("custom-query-parameters-parser", json!({}));
    let route = (
        "dynamic-routing",
        json!({"rules": [{"pattern": ".*", "url": format!("/a?u_id={PRESENT}")}]}),
    );
    let mut wrong = Vec::new();
    for (steps, sent, expected) in [
        (vec![set(ABSENT)], SPELLINGS, "u_ids=1"),
        (vec![set(PRESENT)], SPELLINGS, "u_id=shop&u_ids=1"),
        (vec![route], SPELLINGS, "u_ids=1"),
        (
            vec![set("{#context.attributes['jwt.claims']['email']}")],
            "u_id=x",
            "",
        ),
        (vec![set("{#subscription.metadata['email']}")], "u_id=x", ""),
        (vec![set("{#request.ssl.client.cn}")], "u_id=x", ""),
        (vec![set("{#request.headers['X-None']}")], "u_id=x", ""),
        (vec![set("{#api.properties['none']}")], "u_id=x", ""),
        (vec![set("a"), set(ABSENT)], "u_id=a", "u_id=a"),
        (vec![set("a")], "%75_id=x&U_ID=1", "u_id=a"),
        (vec![remove], "%75_id=x", ""),
        (
            vec![set(PRESENT), reread],
            "u_id=x&f=a;u_id=x;b",
            "f=a;b&u_id=shop",
        ),
        (
            vec![script("request.parameters.add('b', 1)"), set(ABSENT)],
            "u_id=x",
            "b=1",
        ),
        (
            vec![script("request.parameters.set('u_id', 'a')"), set(ABSENT)],
            "u_id=a",
            "u_id=a",
        ),
        (
            vec![script("request.parameters.remove('u_id')")],
            "%75_id=x",
            "",
        ),
    ] {
        let mut exchange = exchange();
        exchange.request.set_raw_target(format!("/?{sent}").into());
        for (policy, configuration) in &steps {
            assert!(
                run(policy, configuration, Phase::Request, &mut exchange).is_continue(),
                "{steps:?}"
            );
        }
        let found = exchange.request.query.to_text();
        if found.as_deref().unwrap_or_default() != expected {
            wrong.push(format!("{steps:?}: {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn an_edit_keeps_the_semicolons_between_other_parameters() {
    let remove = (
        "transform-queryparams",
        json!({"removeQueryParameters": ["u"]}),
    );
    let set = (
        "transform-queryparams",
        json!({"addQueryParameters": [{"name": "u", "value": "a"}]}),
    );
    for ((policy, configuration), sent, expected) in [
        (remove.clone(), "$e=A($s=x;$t=1)&u=x", "$e=A($s=x;$t=1)"),
        (remove, "a=1&u=x;b=2;;c=3;", "a=1&b=2;;c=3;"),
        (set, "f=1;u=x;b", "f=1&u=a&b"),
        (
            script("request.parameters.add('b', 1)"),
            "f=1;2&g",
            "f=1;2&g&b=1",
        ),
    ] {
        let mut exchange = exchange();
        exchange.request.set_raw_target(format!("/?{sent}").into());
        assert!(run(policy, &configuration, Phase::Request, &mut exchange).is_continue());
        assert_eq!(exchange.request.query.to_text().as_deref(), Some(expected));
    }
}

#[test]
fn a_header_of_the_client_goes_if_the_step_has_no_value() {
    for value in [
        ABSENT,
        "{#api.properties['none']}",
        "{#request.headers['X-None']}",
    ] {
        let mut exchange = exchange();
        let headers = &mut exchange.request.headers;
        for name in ["x-role", "x_role"] {
            headers.set_received(name.parse().unwrap(), "admin".parse().unwrap());
        }
        let configuration = json!({"addHeaders": [{"name": "X-Role", "value": value}]});
        assert!(
            run(
                "transform-headers",
                &configuration,
                Phase::Request,
                &mut exchange
            )
            .is_continue()
        );
        let names: Vec<_> = exchange.request.headers.keys().collect();
        assert_eq!(names, ["x-tenant"], "{value}");
    }
}

#[test]
fn a_message_header_of_the_publisher_goes_and_that_of_a_step_stays() {
    let set = |value: &str| {
        (
            "transform-headers",
            json!({"addHeaders": [{"name": "X-Email", "value": value}]}),
        )
    };
    for (earlier, expected) in [
        (script("0"), None),
        (script("message.headers.set('b', 1)"), None),
        (script("message.headers.set('X-Email', 'a')"), Some("a")),
        (set("a"), Some("a")),
    ] {
        let mut exchange = message_exchange(b"", &[("x-email", "a")]);
        exchange
            .message
            .as_mut()
            .unwrap()
            .headers
            .mark_received(|_, _| true);
        for (policy, configuration) in [&earlier, &set(ABSENT)] {
            assert!(run(policy, configuration, Phase::MessageRequest, &mut exchange).is_continue());
        }
        assert_eq!(
            exchange.message.unwrap().headers.text("x-email"),
            expected,
            "{earlier:?}"
        );
    }
}
