//! Addresses and credentials come from the environment in which a step runs.

use std::rc::Rc;

use futures::executor::block_on;
use serde_json::{Value, json};
use tidegate_policy::{Outcome, Phase, Services, SessionKey};

use crate::testing::{chain, compile_error, fakes::FakeHttp, in_environment, run, services};

const URL: &str = "https://{#dictionaries['env']['name']}.test";
const KEY: &str = "a secret of more than thirty-two bytes";

fn token(key: &str) -> String {
    let mut exchange = in_environment(&[("key", key)]);
    let configuration =
        json!({"signature": "HMAC_HS256", "content": "{#dictionaries['env']['key']}"});
    assert!(
        run(
            "policy-generate-jwt",
            &configuration,
            Phase::Request,
            &mut exchange
        )
        .is_continue()
    );
    exchange
        .attribute("jwt.generated")
        .as_text()
        .unwrap()
        .to_owned()
}

fn steps() -> [(&'static str, Value); 5] {
    let revocation = json!({"enabled": true, "revocationListUrl": URL});
    [
        (
            "oidc-login",
            json!({"issuer": URL, "clientId": "{#dictionaries.env.name}"}),
        ),
        ("external-auth", json!({"target": URL})),
        ("external-auth", json!({"target": URL, "protocol": "grpc"})),
        (
            "aws-lambda",
            json!({"endpoint": URL, "function": "f", "accessKey": "a", "secretKey": "s"}),
        ),
        (
            "jwt",
            json!({"signature": "HMAC_HS256", "resolverParameter": KEY, "revocationCheck": revocation}),
        ),
    ]
}

#[test]
fn a_step_calls_the_provider_of_its_environment_or_fails() {
    for (policy, configuration) in steps() {
        let chain = chain(policy, &configuration, Phase::Request);
        for (entry, expected) in [
            (("name", "staging"), Some("staging.test")),
            (("name", "production"), Some("production.test")),
            (("name", "no host"), None),
            (("other", "staging"), None),
        ] {
            let (http, mut exchange) =
                (FakeHttp::responding(500, &[], ""), in_environment(&[entry]));
            std::sync::Arc::make_mut(&mut exchange.api).session_key =
                Some(SessionKey::new([7; 32]));
            let bearer = format!("Bearer {}", token(KEY));
            exchange
                .request
                .headers
                .insert("authorization", bearer.parse().unwrap());
            let services = Services {
                http: Rc::<FakeHttp>::clone(&http),
                ..services()
            };
            let outcome = block_on(chain.run(Phase::Request, &mut exchange, &services));
            assert!(matches!(outcome, Outcome::Fail(_)), "{policy} {entry:?}");
            let calls = http.calls();
            assert_eq!(
                calls.first().and_then(|call| call.request.uri().host()),
                expected,
                "{policy}: {outcome:?}"
            );
        }
    }
}

#[test]
fn a_request_cannot_choose_the_provider_and_other_fields_are_still_checked() {
    for (configuration, path) in [
        (json!({"target": "http://{#request.host}"}), "target"),
        (
            json!({"target": "{#dictionaries['env'][#request.host]}"}),
            "target",
        ),
        (json!({"target": "{#dictionaries['env'}"}), "target"),
        (json!({"target": URL, "timeout": 0}), "timeout"),
    ] {
        assert_eq!(compile_error("external-auth", &configuration).path, path);
    }
}
