//! Tests with the tokens, keys and metadata that identity providers publish.

use std::rc::Rc;

use aws_lc_rs::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::Bytes;
use serde_json::{Value, json};
use tidegate_model::parse_value;
use tidegate_policy::{BoxFuture, CallError, HttpClient, OutboundCall, Outcome, Phase, Services};

use super::tests::{NOW_S, SECRET, hs256, jwk, request, rs256, rsa, signed};
use crate::testing::{run_with, services};

const ISSUER: &str = "https://id.test";
const KEY_SET: &str = "https://keys.test/set";

/// Serves metadata and a key set.
#[derive(Clone, Debug)]
struct Provider {
    issuer: String,
    keys: Value,
}

impl HttpClient for Provider {
    fn send(&self, call: OutboundCall) -> BoxFuture<'_, Result<http::Response<Bytes>, CallError>> {
        let body = if call.request.uri() == KEY_SET {
            json!({"keys": self.keys})
        } else {
            let issuer = self.issuer.trim_end_matches('/');
            let metadata = format!("{issuer}/.well-known/openid-configuration");
            assert_eq!(call.request.uri(), metadata.as_str());
            json!({"issuer": self.issuer, "jwks_uri": KEY_SET})
        };
        let response = http::Response::new(Bytes::from(body.to_string()));
        Box::pin(std::future::ready(Ok(response)))
    }
}

impl Provider {
    /// Returns the status for a token, at a step with this issuer and these `options`.
    fn status(&self, options: &Value, token: &str) -> u16 {
        let services = Services {
            http: Rc::new(self.clone()),
            ..services()
        };
        let configuration = merged(&json!({"issuer": self.issuer}), options);
        let mut exchange = request(token);
        match run_with(
            "jwt",
            &configuration,
            Phase::Request,
            &mut exchange,
            &services,
        ) {
            Outcome::Fail(failure) => failure.status.as_u16(),
            _ => 200,
        }
    }
}

fn merged(base: &Value, changes: &Value) -> Value {
    let mut fields = base.as_object().unwrap().clone();
    fields.extend(changes.as_object().unwrap().clone());
    fields.into()
}

#[test]
fn a_key_of_the_issuer_verifies_with_its_own_algorithm_but_never_as_a_secret() {
    let encode = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
    let rsa = rsa();
    let ec = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap();
    let ed = Ed25519KeyPair::generate().unwrap();
    let (x, y) = ec.public_key().as_ref()[1..].split_at(32);
    let provider = Provider {
        issuer: ISSUER.to_owned(),
        keys: json!([
            merged(&jwk(&rsa, "rsa"), &json!({"alg": null})),
            merged(&jwk(&rsa, "pss"), &json!({"alg": "PS256"})),
            merged(&jwk(&rsa, "enc"), &json!({"alg": "RSA-OAEP"})),
            {"kty": "EC", "kid": "ec", "alg": "ES256", "crv": "P-256", "x": encode(x), "y": encode(y)},
            {"kty": "OKP", "kid": "ed", "crv": "Ed25519", "x": encode(ed.public_key().as_ref())},
            {"kty": "oct", "kid": "oct", "alg": "HS256", "k": encode(SECRET.as_bytes())},
        ]),
    };
    let claims = json!({"iss": ISSUER, "aud": "shop", "exp": NOW_S + 60});
    let header = |alg: &str, id: &str| json!({"alg": alg, "kid": id});
    let es256 = signed(&header("ES256", "ec"), &claims, |text| {
        ec.sign(&SystemRandom::new(), text)
            .unwrap()
            .as_ref()
            .to_vec()
    });
    let eddsa = signed(&header("EdDSA", "ed"), &claims, |text| {
        ed.sign(text).as_ref().to_vec()
    });
    let options = json!({"audiences": ["shop"]});
    for (token, status) in [
        (es256.clone(), 200),
        (eddsa, 200),
        (rs256(&rsa, &header("RS256", "rsa"), &claims), 200),
        (rs256(&rsa, &header("RS384", "rsa"), &claims), 401),
        (rs256(&rsa, &header("RS256", "pss"), &claims), 401),
        (rs256(&rsa, &header("RS256", "enc"), &claims), 401),
        (hs256(&header("HS256", "oct"), &claims), 401),
        (signed(&header("none", "rsa"), &claims, |_| Vec::new()), 401),
    ] {
        assert_eq!(provider.status(&options, &token), status, "{token}");
    }
    let named_set = json!({"publicKeyResolver": "JWKS_URL", "resolverParameter": KEY_SET});
    for (changes, status) in [
        (json!({"signature": "RSA_RS256"}), 401),
        (merged(&named_set, &json!({"issuer": null})), 200),
        (named_set, 200),
    ] {
        let options = merged(&options, &changes);
        assert_eq!(provider.status(&options, &es256), status, "{changes}");
    }
}

/// Returns a provider and the options for its users and its services, from the first code in each cell of the guide's row.
fn by_the_guide(name: &str, key: &Value) -> (Provider, [Value; 2]) {
    let guide = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/guides/jwt.md");
    let guide = std::fs::read_to_string(guide).unwrap();
    let start = format!("| {name} |");
    let row = guide
        .lines()
        .find(|line| line.starts_with(&start))
        .expect(name);
    let codes: Vec<_> = row
        .split('|')
        .filter_map(|cell| cell.split('`').nth(1))
        .collect();
    let [issuer, audiences, users, services, ..] = codes[..] else {
        panic!("{row}");
    };
    let options = [users, services].map(|option| {
        let text = format!("audiences: {audiences}\n{option}\n");
        parse_value("jwt.yaml", text.as_bytes()).unwrap()
    });
    let provider = Provider {
        issuer: issuer.to_owned(),
        keys: json!([key]),
    };
    (provider, options)
}

/// The claims that a provider's documents show, with the guide's placeholders.
struct Documented {
    name: &'static str,
    issuer: &'static str,
    user: Value,
    service: Value,
    id_token: Value,
    /// What differs in a token for another API.
    other_api: Value,
}

fn documented() -> [Documented; 5] {
    let roles = json!({"roles": ["offline_access", "accountant"]});
    [
        Documented {
            name: "Keycloak",
            issuer: "https://HOST/realms/REALM",
            user: json!({"typ": "Bearer", "aud": ["invoices", "account"], "azp": "web", "scope": "openid email", "realm_access": roles}),
            service: json!({"typ": "Bearer", "aud": "invoices", "azp": "job", "client_id": "job", "realm_access": roles}),
            id_token: json!({"typ": "ID", "aud": "web", "azp": "web"}),
            other_api: json!({"aud": "account"}),
        },
        Documented {
            name: "Entra ID",
            issuer: "https://login.microsoftonline.com/TENANT_ID/v2.0",
            user: json!({"ver": "2.0", "aud": "API_CLIENT_ID", "azp": "web", "tid": "TENANT_ID", "scp": "Invoices.Read Files.Read"}),
            service: json!({"ver": "2.0", "aud": "API_CLIENT_ID", "azp": "job", "tid": "TENANT_ID", "roles": ["Invoices.Read.All"]}),
            id_token: json!({"ver": "2.0", "aud": "web", "roles": ["Invoices.Read.All"]}),
            other_api: json!({"aud": "00000003-0000-0000-c000-000000000000"}),
        },
        Documented {
            name: "Cognito",
            issuer: "https://cognito-idp.REGION.amazonaws.com/POOL_ID",
            user: json!({"token_use": "access", "client_id": "APP_CLIENT_ID", "username": "ana", "scope": "openid invoices/read"}),
            service: json!({"token_use": "access", "client_id": "APP_CLIENT_ID", "scope": "invoices/read"}),
            id_token: json!({"token_use": "id", "aud": "APP_CLIENT_ID", "cognito:username": "ana"}),
            other_api: json!({"scope": "orders/read"}),
        },
        Documented {
            name: "Auth0",
            issuer: "https://DOMAIN/",
            user: json!({"aud": ["API_IDENTIFIER", "https://DOMAIN/userinfo"], "azp": "web", "scope": "openid read:invoices"}),
            service: json!({"aud": "API_IDENTIFIER", "azp": "job", "gty": "client-credentials", "scope": "read:invoices"}),
            id_token: json!({"aud": "web"}),
            other_api: json!({"aud": "https://orders.example.com"}),
        },
        Documented {
            name: "Okta",
            issuer: "https://DOMAIN/oauth2/SERVER_ID",
            user: json!({"ver": 1, "aud": "SERVER_AUDIENCE", "cid": "web", "uid": "00u1", "scp": ["openid", "invoices.read"]}),
            service: json!({"ver": 1, "aud": "SERVER_AUDIENCE", "cid": "job", "scp": ["invoices.read"]}),
            id_token: json!({"ver": 1, "aud": "web"}),
            other_api: json!({"aud": "api://default"}),
        },
    ]
}

#[test]
fn the_table_of_the_guide_admits_the_access_tokens_for_this_api_and_no_others() {
    let key = rsa();
    for case in documented() {
        let mut published = jwk(&key, "1");
        if case.name == "Entra ID" {
            published.as_object_mut().unwrap().shift_remove("alg");
        }
        let (provider, [for_users, for_services]) = by_the_guide(case.name, &published);
        let common = json!({"iss": case.issuer, "sub": "s", "iat": NOW_S, "exp": NOW_S + 60});
        for (options, own) in [(for_users, &case.user), (for_services, &case.service)] {
            for (claims, is_admitted) in [
                (own.clone(), true),
                (merged(own, &case.other_api), false),
                (merged(own, &json!({"iss": ISSUER})), false),
                (case.id_token.clone(), false),
            ] {
                let header = json!({"alg": "RS256", "kid": "1"});
                let token = rs256(&key, &header, &merged(&common, &claims));
                let status = provider.status(&options, &token);
                assert_eq!(status == 200, is_admitted, "{}: {claims}", case.name);
            }
        }
    }
}

#[test]
fn the_default_tokens_of_entra_have_their_own_issuer_and_audience() {
    let key = rsa();
    let provider = Provider {
        issuer: "https://sts.windows.net/TENANT_ID/".to_owned(),
        keys: json!([jwk(&key, "1")]),
    };
    let claims = json!({"ver": "1.0", "iss": provider.issuer, "aud": "api://API_CLIENT_ID", "appid": "job", "roles": ["Read"], "exp": NOW_S + 60});
    let token = rs256(&key, &json!({"alg": "RS256", "kid": "1"}), &claims);
    for (role, status) in [("Read", 200), ("Write", 403)] {
        let options = json!({"audiences": ["api://API_CLIENT_ID"], "requiredRoles": [role]});
        assert_eq!(provider.status(&options, &token), status);
    }
}
