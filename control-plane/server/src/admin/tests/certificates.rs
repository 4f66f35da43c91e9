//! Who may store which certificate, and what edges then get.

use serde_json::{Value, json};
use tidegate_control_admin_core::{PreparedWrite, lookup};
use tidegate_model::{Kind, certificate::CERTIFICATE_KIND};
use tidegate_proto::admin::v1::ApplyRequest;
use tidegate_state::{Collection as _, op::RegisterView, query};

use super::{
    cluster::{ADMIN, Cluster, ENV, api, manifest, members, with},
    rules::{assert_rejected, codes},
};

/// Returns a new certificate with the ID `API-tls`.
fn uploaded(api: &str, host: &str) -> Value {
    let made = rcgen::generate_simple_self_signed([host.to_owned()]).unwrap();
    let spec = json!({"api": api, "certificate": made.cert.pem(), "key": made.signing_key.serialize_pem()});
    let id = format!("{api}-tls");
    with(manifest("Certificate", &id, spec), "metadata.id", id)
}

fn ordered(api: &str, url: &str, secret: &Value) -> Value {
    let acme =
        json!({"directory": "https://ca.test", "dns": {"webhook": {"url": url, "secret": secret}}});
    manifest(
        "Certificate",
        &format!("{api}-tls"),
        json!({"api": api, "hosts": [format!("{api}.test")], "acme": acme}),
    )
}

fn object(cluster: &Cluster, id: &str) -> Option<String> {
    let hash = query::live(&cluster.state, ENV, CERTIFICATE_KIND, id)
        .unwrap()?
        .value
        .object_hash;
    let hash = query::hash_of(&hash).unwrap();
    assert_eq!(query::object_references(&cluster.state, &hash).unwrap(), 1);
    String::from_utf8(query::object(&cluster.state, &hash).unwrap()?.into()).ok()
}

fn field(cluster: &Cluster, id: &str, name: &str) -> Value {
    serde_json::from_str::<Value>(&object(cluster, id).unwrap()).unwrap()[name].take()
}

fn teams(route_of_ada: &str) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.deploy("ada", &[api("a", route_of_ada)]).unwrap();
    cluster.deploy("bob", &[api("b", "b.test/b")]).unwrap();
    cluster
}

#[test]
fn no_team_gets_a_certificate_for_a_host_of_another() {
    for (route, host) in [
        ("a.test/a", "A.test"),
        ("a.test:8443/a", "*.test"),
        ("*.a.test/a", "x.y.a.test"),
        ("/.well-known", "b.test"),
    ] {
        assert_rejected(
            teams(route).deploy("bob", &[uploaded("b", host)]),
            "another team's API",
        );
    }
    let mut cluster = teams("a.test/a");
    assert_rejected(
        cluster.deploy("ada", &[uploaded("a", "*.a.test")]),
        "that the API is deployed at",
    );
    cluster.deploy(ADMIN, &[uploaded("a", "*.a.test")]).unwrap();
    assert_rejected(
        cluster.deploy("bob", &[uploaded("b", "x.a.test")]),
        "has another certificate",
    );
    assert_rejected(
        cluster.deploy("bob", &[uploaded("a", "b.test")]),
        "certificate of another team",
    );
    for owner in [json!("a"), Value::Null] {
        assert_rejected(
            cluster.deploy("bob", &[with(uploaded("b", "b.test"), "spec.api", owner)]),
            "Denied",
        );
    }
    assert_rejected(
        cluster.deploy("bob", &[api("c", "x.a.test/c")]),
        "belongs to another API",
    );
    assert!(
        codes(cluster.deploy("bob", &[api("c", "c.test/"), uploaded("c", "c.test")])).is_empty()
    );
}

#[test]
fn a_team_replaces_what_an_administrator_has_granted_until_the_host_is_shared() {
    let mut cluster = teams("/a");
    assert_eq!(
        codes(cluster.deploy(ADMIN, &[uploaded("b", "b.test")])),
        [""; 0]
    );
    cluster.deploy("bob", &[uploaded("b", "b.test")]).unwrap();
    assert_eq!(field(&cluster, "b-tls", "hosts"), json!(["b.test"]));
    // The grant was for other edges.
    cluster
        .deploy(
            "bob",
            &[with(uploaded("b", "b.test"), "spec.tags", json!(["eu"]))],
        )
        .unwrap();
    assert_eq!(field(&cluster, "b-tls", "hosts"), json!([]));
    assert_eq!(
        codes(cluster.deploy(ADMIN, &[api("a", "b.test/a")])),
        ["host-shared"]
    );
    assert_rejected(
        cluster.deploy("bob", &[uploaded("b", "b.test")]),
        "CLAIM_TAKEN",
    );
}

#[test]
fn an_upload_is_served_until_its_order_is_complete_and_secrets_stay_with_their_server() {
    let mut cluster = teams("a.test/a");
    cluster.deploy("ada", &[uploaded("a", "a.test")]).unwrap();
    let served = object(&cluster, "a-tls").unwrap();
    assert!(served.contains("tidegate:v1:") && !served.contains("PRIVATE"));
    cluster
        .deploy("ada", &[ordered("a", "https://dns.test", &json!("token"))])
        .unwrap();
    assert_eq!(object(&cluster, "a-tls"), Some(served));

    let stored = lookup::documents(Kind::Certificate)
        .get(&cluster.state, ENV, "a-tls")
        .unwrap()
        .unwrap();
    let sealed = &serde_json::from_slice::<Value>(&stored.value.document).unwrap()["acme"]["dns"]["webhook"]
        ["secret"];
    cluster
        .deploy("ada", &[ordered("a", "https://dns.test", sealed)])
        .unwrap();
    assert_rejected(
        cluster.deploy("ada", &[ordered("a", "https://other.test", sealed)]),
        "encrypted for another",
    );
    assert_rejected(
        cluster.deploy("bob", &[ordered("b", "https://dns.test", sealed)]),
        "encrypted for another",
    );
}

#[test]
fn a_certificate_leaves_the_edges_with_its_api_unless_another_api_needs_it() {
    let mut cluster = Cluster::new();
    let sync = |cluster: &mut Cluster, apis: &[Value]| {
        let request = ApplyRequest {
            deploy: true,
            prune: true,
            managed_by: "git".to_owned(),
            ..ApplyRequest::default()
        };
        cluster.apply(ADMIN, apis, request)
    };
    let apis = [
        api("a", "a.test/a"),
        api("b", "a.test/b"),
        api("c", "c.test/"),
    ];
    sync(&mut cluster, &apis).unwrap();
    cluster.deploy(ADMIN, &[uploaded("a", "a.test")]).unwrap();
    assert_rejected(sync(&mut cluster, &apis[1..]), "another API uses a host");
    let moved = [
        api("d", "a.test/"),
        with(uploaded("a", "a.test"), "spec.api", "d"),
    ];
    assert_rejected(sync(&mut cluster, &moved), "in a write of its own");
    sync(&mut cluster, &apis[2..]).unwrap();
    assert_eq!(object(&cluster, "a-tls"), None);
}

#[test]
fn invalid_uploads_are_rejected() {
    let (mut cluster, good) = (teams("a.test/a"), uploaded("a", "a.test"));
    let other_key = uploaded("a", "a.test")["spec"]["key"].take();
    assert_rejected(
        cluster.deploy("ada", &[with(good.clone(), "spec.key", other_key)]),
        "key of the first certificate",
    );
    assert_rejected(
        cluster.deploy("ada", &[with(good, "spec.hosts", json!(["c.test"]))]),
        "names of the certificate",
    );
}

#[test]
fn a_team_cannot_copy_an_encrypted_key() {
    let (mut cluster, wildcard) = (teams("a.test/a"), uploaded("a", "*.test"));
    let narrowed = with(wildcard, "spec.hosts", json!(["a.test"]));
    assert!(codes(cluster.deploy(ADMIN, &[narrowed])).is_empty());
    let stored = &serde_json::from_str::<Value>(&object(&cluster, "a-tls").unwrap()).unwrap()["material"]
        ["stored"];
    let copy = json!({"api": "b", "hosts": ["b.test"], "certificate": stored["chain"], "key": stored["key"]});
    assert_rejected(
        cluster.deploy("bob", &[manifest("Certificate", "copy", copy)]),
        "only an administrator",
    );
}

#[test]
fn a_certificate_gets_the_tags_of_its_api_and_follows_its_owning_group() {
    let (mut cluster, tagged) = (
        Cluster::new(),
        with(api("a", "a.test/"), "spec.tags", json!(["eu"])),
    );
    let spec = json!({"api": "a", "hosts": ["a.test"], "certificate": "secret://vault/a:crt", "key": "secret://vault/a:key"});
    cluster
        .deploy(
            "ada",
            &[
                tagged.clone(),
                with(manifest("Certificate", "tls", spec), "metadata.id", "tls"),
            ],
        )
        .unwrap();
    assert!(
        object(&cluster, "tls")
            .unwrap()
            .contains(r#""tags":["eu"],"api":"a","owner_group":null"#)
    );
    cluster
        .deploy(
            "ada",
            &[members(
                "api/a",
                json!([{"group": "team-a", "roles": ["PRIMARY_OWNER"]}]),
            )],
        )
        .unwrap();
    cluster
        .deploy("ada", &[with(tagged, "spec.apiVersion", "2")])
        .unwrap();
    assert!(
        object(&cluster, "tls")
            .unwrap()
            .contains(r#""owner_group":"team-a""#)
    );
}

#[test]
fn beside_an_api_without_a_host_a_team_gets_a_fallback_until_an_administrator_grants_the_host() {
    let mut cluster = teams("/a");
    assert_rejected(
        cluster.deploy("bob", &[uploaded("b", "c.test")]),
        "that the API is deployed at",
    );
    assert_eq!(
        codes(cluster.deploy("bob", &[uploaded("b", "b.test")])),
        ["host-shared"]
    );
    for (user, fallback) in [("bob", json!(["b.test"])), (ADMIN, Value::Null)] {
        cluster.deploy(user, &[uploaded("b", "b.test")]).unwrap();
        assert_eq!(field(&cluster, "b-tls", "fallback_hosts"), fallback);
    }
}

#[test]
fn only_an_api_of_the_certificates_owner_gets_challenges() {
    let solver = [api("solver", "a.test/.well-known/acme-challenge")];
    let apis = |cluster: &Cluster| field(cluster, "a-tls", "challenge_apis");
    for (owner, user, expected) in [
        (Some("a"), "ada", true),
        (Some("a"), "bob", false),
        (None, "ada", false),
        (None, ADMIN, true),
    ] {
        let mut cluster = teams("a.test/a");
        cluster.deploy(user, &solver).unwrap();
        cluster
            .deploy(ADMIN, &[with(uploaded("a", "a.test"), "spec.api", owner)])
            .unwrap();
        assert_eq!(
            apis(&cluster) == json!(["solver"]),
            expected,
            "{owner:?} {user}"
        );
    }
    let mut cluster = teams("a.test/a");
    cluster.deploy("ada", &[uploaded("a", "a.test")]).unwrap();
    cluster.deploy("ada", &solver).unwrap();
    for (role, expected) in [("USER", json!(["solver"])), ("OWNER", Value::Null)] {
        let all =
            json!([{"user": "ada", "roles": ["PRIMARY_OWNER"]}, {"user": "bob", "roles": [role]}]);
        cluster
            .deploy(ADMIN, &[members("api/solver", all)])
            .unwrap();
        assert_eq!(apis(&cluster), expected, "{role}");
    }
}

#[test]
fn tags_that_separate_an_api_from_its_certificate_get_a_warning() {
    let mut cluster = Cluster::new();
    let at = |tag: &str| {
        [api("a", "a.test/"), uploaded("a", "a.test")]
            .map(|document| with(document, "spec.tags", json!([tag])))
    };
    assert!(codes(cluster.deploy("ada", &at("eu"))).is_empty());
    assert_eq!(
        codes(cluster.deploy("ada", &at("us")[..1])),
        ["certificate-tags"]
    );
    assert!(codes(cluster.deploy("ada", &at("US")[1..])).is_empty());
    assert_eq!(
        codes(cluster.deploy("ada", &at("eu")[1..])),
        ["certificate-tags"]
    );
    assert!(codes(cluster.deploy("ada", &at("asia"))).is_empty());
}

#[test]
fn a_tag_that_edges_of_the_api_exclude_gets_a_warning() {
    let (mut cluster, mut write) = (teams("a.test/a"), PreparedWrite::default());
    let view = RegisterView {
        environment: ENV.clone(),
        view_id: format!("{ENV}/!internal"),
        inclusions: Vec::new(),
        exclusions: vec!["internal".into()],
        is_untagged_only: false,
    };
    write.ops.push(view.into());
    cluster.commit(ADMIN, write).unwrap();
    for (manifest, tags, is_warned) in [
        (uploaded("a", "a.test"), json!(["eu"]), false),
        (uploaded("a", "a.test"), json!(["eu", "Internal"]), true),
        (api("a", "a.test/a"), json!(["internal"]), false),
        (api("a", "a.test/a"), json!(["eu"]), true),
        (api("a", "a.test/a"), json!([]), true),
    ] {
        let found = codes(cluster.deploy("ada", &[with(manifest, "spec.tags", tags.clone())]));
        assert_eq!(
            found == ["certificate-tags"],
            is_warned,
            "{tags}: {found:?}"
        );
    }
}

#[test]
fn an_api_without_a_host_keeps_no_team_from_changing_its_tags() {
    let mut cluster = teams("/a");
    cluster.deploy("bob", &[uploaded("b", "b.test")]).unwrap();
    cluster.deploy("ada", &[api("a", "/.well-known")]).unwrap();
    let moved = with(uploaded("b", "b.test"), "spec.tags", json!(["eu"]));
    assert_eq!(codes(cluster.deploy("bob", &[moved])), ["host-shared"]);
    assert_eq!(
        field(&cluster, "b-tls", "fallback_hosts"),
        json!(["b.test"])
    );
}
