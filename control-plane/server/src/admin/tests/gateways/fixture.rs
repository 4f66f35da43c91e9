//! The gateway `eu.main`, and the users `eu` and `us`, who have only the permission `GATEWAY` for the tag of their name.

use serde_json::{Value, json};
use tidegate_control_admin_core::{AdminError, resource::plain::Viewer};
use tidegate_control_admin_gateways::{routing_status, update_references};
use tidegate_proto::{admin::v1::GetRoutingStatusResponse, raft::v1::PeerEdge};
use tidegate_state::query;

use crate::admin::tests::cluster::{ADMIN, Cluster, ENV, api, manifest, members, with};

pub(in crate::admin::tests) fn with_gateway() -> Cluster {
    let mut cluster = Cluster::new();
    for tag in ["eu", "us"] {
        let member = json!([{"user": tag, "roles": [tag.to_uppercase()]}]);
        let documents = [
            manifest("User", tag, json!({})),
            role(tag),
            with(members("environment", member), "metadata.name", tag),
        ];
        cluster.deploy(ADMIN, &documents).unwrap();
    }
    cluster.draft("eu", &[gateway("eu", "main", 80)]).unwrap();
    cluster
}

pub(super) fn role(tag: &str) -> Value {
    let spec = json!({"scope": "ENVIRONMENT", "permissions": {"GATEWAY": "CRUD"}, "tags": [tag]});
    manifest("Role", &tag.to_uppercase(), spec)
}

pub(in crate::admin::tests) fn gateway(tag: &str, name: &str, port: u16) -> Value {
    let spec = json!({"tag": tag, "ports": [{"port": port, "listeners": [{"name": "web"}]}]});
    manifest("Gateway", &format!("{tag}.{name}"), spec)
}

/// Returns the route `eu.NAMESPACE`. `prefix` is a path, or a host and a path.
pub(in crate::admin::tests) fn route(namespace: &str, prefix: &str, api: Option<&str>) -> Value {
    let (host, path) = prefix.split_at(prefix.find('/').unwrap());
    let hosts = Vec::from_iter((!host.is_empty()).then_some(host));
    let backend =
        json!({"upstream": {"target": {"address": {"host": "backend.test", "port": 80}}}});
    let mut rule = json!({"matches": [{"path": {"prefix": path}}], "backends": [backend]});
    if let Some(api) = api {
        rule["api"] = api.into();
    }
    let spec = json!({
        "tag": "eu",
        "namespace": namespace,
        "parents": [{"gateway": "eu.main", "listener": "web", "hosts": hosts}],
        "rules": [rule],
    });
    manifest("Route", &format!("eu.{namespace}"), spec)
}

pub(in crate::admin::tests) fn consenting(id: &str, namespaces: &[&str]) -> Value {
    let listeners =
        json!([{"type": "route", "allow": [{"cluster": "eu", "namespaces": namespaces}]}]);
    with(
        with(api(id, "/"), "spec.listeners", listeners),
        "spec.tags",
        json!(["eu"]),
    )
}

/// Returns what edges get; null for nothing.
pub(in crate::admin::tests) fn object(cluster: &Cluster, kind: &str, id: &str) -> Value {
    let Some(live) = query::live(&cluster.state, ENV, kind, id).unwrap() else {
        return Value::Null;
    };
    let hash = query::hash_of(&live.value.object_hash).unwrap();
    // A deployment also refers to the object of an API.
    let references = if kind == "api" { 2 } else { 1 };
    assert_eq!(
        query::object_references(&cluster.state, &hash).unwrap(),
        references
    );
    serde_json::from_slice(&query::object(&cluster.state, &hash).unwrap().unwrap()).unwrap()
}

/// Returns whether edges run a rule of the route `eu.NAMESPACE` under an API.
pub(in crate::admin::tests) fn is_bound(cluster: &Cluster, namespace: &str, rule: usize) -> bool {
    let published = object(cluster, "route", &format!("eu.{namespace}"));
    let rule = &published["route"]["rules"][rule];
    let name = rule["api"].as_str();
    name.is_some_and(|name| published["apis"][name].is_string())
}

/// Returns an edge of `eu` that runs everything.
pub(super) fn edge() -> PeerEdge {
    PeerEdge {
        edge_id: "e1".into(),
        tags: vec!["EU".into()],
        version: tidegate_version::VERSION.into(),
        connected: true,
        active_revision: u64::MAX,
        ..PeerEdge::default()
    }
}

pub(super) fn status(
    cluster: &Cluster,
    user: &str,
    tag: &str,
    edges: &[PeerEdge],
) -> Result<GetRoutingStatusResponse, AdminError> {
    let principal = cluster.principal(user);
    let viewer = Viewer {
        state: &cluster.state,
        principal: &principal,
        environment: ENV,
        is_list: true,
    };
    routing_status(viewer, tag, edges, u64::MAX)
}

/// Returns each problem of `eu` as `NAME:REASON`.
pub(super) fn problems(cluster: &Cluster, edges: &[PeerEdge]) -> Vec<String> {
    let found = status(cluster, "eu", "eu", edges).unwrap().problems;
    found
        .iter()
        .map(|problem| format!("{}:{}", problem.name, problem.reason))
        .collect()
}

/// Returns a route under the API with the name of its namespace.
pub(super) fn own(team: &str, prefix: &str) -> Value {
    route(team, prefix, Some(team))
}

/// Stores routes in order. The APIs `a` and `b` allow the namespace of their name.
pub(super) fn storing(documents: &[Value]) -> Cluster {
    let mut cluster = with_gateway();
    cluster
        .deploy(ADMIN, &[consenting("a", &["a"]), consenting("b", &["b"])])
        .unwrap();
    for one in documents.chunks(1) {
        cluster.draft("eu", one).unwrap();
    }
    cluster
}

/// Does the leader's work, which must end.
pub(super) fn settle(cluster: &mut Cluster) {
    for _ in 0..4 {
        let write = update_references(&cluster.state).unwrap();
        if write.ops.is_empty() {
            return;
        }
        cluster.commit(ADMIN, write).unwrap();
    }
    panic!("the bindings keep changing");
}
