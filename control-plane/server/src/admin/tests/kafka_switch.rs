//! The impact and the waves of writes that change the cluster of a Kafka API.

use std::{collections::BTreeSet, time::Duration};

use prost::Message as _;
use serde_json::{Value, json};
use tidegate_control_admin_apis::apis::state_change;
use tidegate_control_admin_cluster::tenants::{ClusterReports, update_switch_times};
use tidegate_control_admin_core::{AdminError, Call, PreparedWrite, lookup};
use tidegate_control_distribution::rollouts::{Rollout, TenantWaves};
use tidegate_model::{ProducerTags, SwitchTimes};
use tidegate_proto::{
    admin::v1::ApplyResult,
    raft::v1::PeerEdge,
    report::v1::{ActiveCluster, ApiReport, HealthReport},
    sync::v1::{TenantSelector, Wave, Waves},
};
use tidegate_state::{
    ApiId, AssetKind, Op, RolloutSubject, Txn,
    op::{DeleteApi, Deploy, DeployAsset, EndRollout, PutSwitchTimes, PutWaves},
    query,
};

use super::{
    cluster::{ADMIN, Cluster, ENV, dictionary, manifest, with},
    moved_topics::warns,
    rules::assert_rejected,
};

/// Returns an API with endpoints such as `a=eu,us b+c`: the hosts of each, and its tenants.
fn orders(endpoints: &str) -> Value {
    let endpoints: Vec<_> = endpoints.split(' ').map(|text| {
        let (name, tenants) = text.split_once('=').unwrap_or((text, ""));
        let servers = match name {
            "read" => "{#dictionaries['d']['key']}".to_owned(),
            "secret" => "{#secrets.get('/vault/secret/kafka', 'servers')}".to_owned(),
            hosts => format!("{}.test:9092", hosts.replace('+', ".test:9092,")),
        };
        let tenants: Vec<_> = tenants.split_terminator(',').collect();
        json!({"name": name.replace('+', ""), "type": "native-kafka", "tenants": tenants, "configuration": {"bootstrapServers": servers}})
    }).collect();
    let spec = json!({
        "type": "native", "apiVersion": "1",
        "listeners": [{"type": "kafka", "host": "orders", "entrypoints": [{"type": "native-kafka"}]}],
        "endpointGroups": [{"name": "clusters", "type": "native-kafka", "endpoints": endpoints}],
        "plans": [{"name": "Free", "security": {"type": "key-less"}, "status": "published"}],
    });
    with(manifest("Api", "orders", spec), "metadata.id", "orders")
}

/// Returns the write that gives the dictionary `d` another cluster in waves.
fn dictionary_rollout(id: &str) -> PreparedWrite {
    rollout_of_servers(id, "b.test:9092")
}

fn rollout_of_servers(id: &str, servers: &str) -> PreparedWrite {
    let object = json!({"id": id, "key": "d", "entries": {"key": servers}});
    let candidate = DeployAsset {
        environment: ENV.clone(),
        kind: AssetKind::Dictionary.into(),
        id: id.to_owned(),
        number: 2,
        object: object.to_string().into(),
        is_candidate: true,
        ..DeployAsset::default()
    };
    PreparedWrite::from(vec![candidate.into()])
}

fn strategy() -> Value {
    manifest(
        "Environment",
        "DEFAULT",
        json!({"rollout": {"waves": ["10%"]}}),
    )
}

fn live_object(cluster: &Cluster) -> Value {
    let live = query::live(&cluster.state, ENV, "api", "orders")
        .unwrap()
        .unwrap();
    let hash = query::hash_of(&live.value.object_hash).unwrap();
    serde_json::from_slice(&query::object(&cluster.state, &hash).unwrap().unwrap()).unwrap()
}

/// Returns the first sentence of each finding.
fn findings(results: Result<Vec<ApplyResult>, AdminError>) -> String {
    let impacts = results
        .unwrap()
        .into_iter()
        .filter_map(|result| result.impact);
    let sentences = impacts.flat_map(|impact| impact.findings).map(|finding| {
        finding
            .message
            .split('.')
            .next()
            .unwrap()
            .replace("the Kafka cluster changes ", "")
    });
    sentences.collect::<Vec<_>>().join(" | ")
}

#[test]
fn the_impact_names_the_tenants_whose_cluster_changes() {
    for (old, new, expected) in [
        ("a", "a b", ""),
        ("a", "A", ""),
        ("a+b", "b+a", ""),
        (
            "a",
            "b+a",
            "the Kafka cluster may change for all edges, from the endpoint a to ba",
        ),
        (
            "b=eu b+a=us",
            "b=eu,us",
            "the Kafka cluster may change for the tenant us, from the endpoint ba to b",
        ),
        ("a=eu", "a=eu b=us", ""),
        ("a b", "b a", "for all edges, from the endpoint a to b"),
        (
            "a=eu b=us c=us",
            "a=eu c=us b=us",
            "for the tenant us, from the endpoint b to c",
        ),
        (
            "a=eu b=us",
            "b=us a=eu",
            "for edges without a tenant, from the endpoint a to b",
        ),
        (
            "a=eu b",
            "a=eu c",
            "for tenants that no endpoint names, from the endpoint b to c",
        ),
        (
            "a=eu b=us",
            "a=eu",
            "the tenant us loses its endpoint, so its edges stop serving the API",
        ),
        (
            "a",
            "a=eu",
            "edges whose tenant no endpoint names stop serving the API",
        ),
    ] {
        let mut cluster = Cluster::new();
        assert_eq!(findings(cluster.deploy(ADMIN, &[orders(old)])), "");
        assert_eq!(
            findings(cluster.draft(ADMIN, &[orders(new)])),
            expected,
            "{new}"
        );
        assert_eq!(
            findings(cluster.deploy(ADMIN, &[orders(new)])),
            expected,
            "{new}"
        );
    }
}

#[test]
fn only_a_rollout_that_changes_a_cluster_selects_by_tenant() {
    let groups = |all: &[&[&str]], unchanged: &[usize]| {
        let sets = all.iter().map(|names| {
            names
                .iter()
                .map(|name| (*name).to_owned())
                .collect::<BTreeSet<_>>()
        });
        Some(TenantWaves::new(
            sets.collect(),
            unchanged.iter().copied().collect(),
        ))
    };
    for (old, new, waves, tenants) in [
        ("a", "a b", 2, None),
        ("a+b", "b+a", 2, None),
        ("a", "b+a", 1, groups(&[], &[])),
        ("b+a", "b", 1, groups(&[], &[])),
        ("a b", "b a", 1, groups(&[], &[])),
        (
            "a=eu b=us,ca",
            "a=eu c=us,ca",
            2,
            groups(&[&["", "eu"], &["ca", "us"]], &[0, 2]),
        ),
    ] {
        let mut cluster = Cluster::new();
        for document in [strategy(), orders(old), orders(new)] {
            cluster.deploy(ADMIN, &[document]).unwrap();
        }
        let stored = Rollout::read(&cluster.state, ENV, &RolloutSubject::api("orders"));
        let rollout = stored.unwrap().unwrap().value;
        assert_eq!(
            (rollout.strategy.waves.len(), rollout.tenants),
            (waves, tenants),
            "{new}"
        );
    }
}

#[test]
fn a_dictionary_changes_a_cluster_only_without_waves() {
    let mut cluster = Cluster::new();
    let first = cluster
        .deploy(ADMIN, &[dictionary("d", "a.test:9092")])
        .unwrap();
    cluster.deploy(ADMIN, &[orders("read")]).unwrap();
    let mut write = dictionary_rollout(&first[0].id);
    let call = Call::internal(ADMIN, Duration::from_secs(1));
    let staged = cluster.rules.complete(
        &cluster.state,
        (&call, &cluster.principal(ADMIN)),
        &Txn::default(),
        &mut write,
    );
    assert!(staged.is_err_and(|error| error.to_string().contains("would split a tenant")));

    let mut added = rollout_of_servers(&first[0].id, "a.test:9092,b.test:9092");
    let staged = cluster.rules.complete(
        &cluster.state,
        (&call, &cluster.principal(ADMIN)),
        &Txn::default(),
        &mut added,
    );
    assert!(staged.is_ok(), "one more server needs no whole tenants");

    let (next, expected) = (
        [dictionary("d", "b.test:9092")],
        "for all edges, in the endpoint read",
    );
    assert_eq!(findings(cluster.draft(ADMIN, &next)), expected);
    assert_eq!(switch_times(&cluster), None);
    assert_eq!(findings(cluster.deploy(ADMIN, &next)), expected);
    assert_eq!(switch_times(&cluster), Some([Some(0); 3]));
}

#[test]
fn a_cluster_cannot_come_to_depend_on_a_running_rollout() {
    let mut cluster = Cluster::new();
    let first = cluster
        .deploy(ADMIN, &[dictionary("d", "a.test:9092")])
        .unwrap();
    cluster
        .commit(ADMIN, dictionary_rollout(&first[0].id))
        .unwrap();
    assert_rejected(
        cluster.deploy(ADMIN, &[orders("read")]),
        "between the waves of a running rollout",
    );
}

/// Returns a cluster with a stored deployment of `a=eu` whose tenants do not count.
fn with_ignored_tenants() -> Cluster {
    let mut cluster = Cluster::new();
    cluster.deploy(ADMIN, &[orders("a")]).unwrap();
    let mut object = live_object(&cluster);
    object["definition"]["endpointGroups"][0]["endpoints"][0]["tenants"] = json!(["eu"]);
    object["deployment_number"] = json!(2);
    object.as_object_mut().unwrap().remove("enforces_tenants");
    let deploy = Deploy {
        environment: ENV.clone(),
        api_id: ApiId::unchecked("orders"),
        number: 2,
        object: object.to_string().into(),
        ..Deploy::default()
    };
    let write = PreparedWrite::from(vec![deploy.into()]);
    cluster.commit(ADMIN, write).unwrap();
    cluster
}

/// Passes an operation through the write rules.
fn write_at(cluster: &mut Cluster, time_ms: u64, op: impl Into<Op>) {
    let mut write = PreparedWrite::from(vec![op.into()]);
    let call = Call::internal(ADMIN, Duration::from_secs(1));
    let txn = Txn {
        time_ms,
        ..Txn::default()
    };
    cluster
        .rules
        .complete(
            &cluster.state,
            (&call, &cluster.principal(ADMIN)),
            &txn,
            &mut write,
        )
        .unwrap();
    cluster.commit(ADMIN, write).unwrap();
}

fn published(cluster: &Cluster) -> Option<SwitchTimes> {
    let live = query::live(&cluster.state, ENV, SwitchTimes::KIND, "orders").unwrap()?;
    let hash = query::hash_of(&live.value.object_hash).unwrap();
    let object = query::object(&cluster.state, &hash).unwrap().unwrap();
    Some(serde_json::from_slice(&object).unwrap())
}

/// Returns those of `eu`, `us` and any other tenant. `Cluster::deploy` writes at the time 0.
fn switch_times(cluster: &Cluster) -> Option<[Option<u64>; 3]> {
    let times = published(cluster).filter(SwitchTimes::has_switch)?;
    Some(["eu", "us", "other"].map(|tenant| times.of(tenant)))
}

#[test]
fn views_say_which_tenants_have_switched_until_the_api_is_deleted() {
    let mut cluster = Cluster::new();
    for (endpoints, expected) in [
        ("a", None),
        ("a b", None),
        ("b=us a", Some([None, Some(0), None])),
        ("a", Some([None, Some(0), None])),
        ("a=eu c", Some([None, Some(0), Some(0)])),
    ] {
        cluster.deploy(ADMIN, &[orders(endpoints)]).unwrap();
        assert_eq!(switch_times(&cluster), expected, "{endpoints}");
    }
    let (environment, id) = (ENV.clone(), ApiId::unchecked("orders"));
    write_at(&mut cluster, 1, DeleteApi { environment, id });
    assert_eq!(switch_times(&cluster), None);
}

#[test]
fn a_tenant_switches_with_its_wave_and_with_the_end_of_the_rollout() {
    for (reason, expected) in [
        ("", [Some(2), Some(1), None]),
        ("aborted", [None, Some(2), None]),
    ] {
        let mut cluster = Cluster::new();
        for document in [strategy(), orders("a=eu b=us"), orders("c=eu d=us")] {
            cluster.deploy(ADMIN, &[document]).unwrap();
        }
        assert_eq!(switch_times(&cluster), None);
        let tenants = Some(TenantSelector {
            names: vec!["us".to_owned()],
            is_inverted: false,
        });
        let waves = Waves {
            deployment: 2,
            waves: vec![Wave {
                tenants,
                ..Wave::default()
            }],
        };
        let start = PutWaves {
            environment: ENV.clone(),
            api_id: "orders".to_owned(),
            number: 2,
            object: waves.encode_to_vec().into(),
            asset_kind: 0,
        };
        write_at(&mut cluster, 1, start);
        assert_eq!(switch_times(&cluster), Some([None, Some(1), None]));
        let end = EndRollout {
            environment: ENV.clone(),
            api_id: "orders".to_owned(),
            number: 2,
            withdrawn_reason: reason.to_owned(),
            ..EndRollout::default()
        };
        write_at(&mut cluster, 2, end);
        assert_eq!(switch_times(&cluster), Some(expected));
    }
}

#[test]
fn ignored_tenants_count_from_the_next_deployment() {
    let mut cluster = with_ignored_tenants();
    let id = ApiId::unchecked("orders");
    let has_tenants = |cluster: &Cluster| {
        let live = lookup::live_object(&cluster.state, ENV, &id)
            .unwrap()
            .unwrap();
        live.definition.to_string().contains(r#""eu""#)
    };
    for started in [false, true] {
        let live = lookup::live_object(&cluster.state, ENV, &id).unwrap();
        write_at(
            &mut cluster,
            1,
            state_change(ENV, &id, live, started).unwrap(),
        );
    }
    assert!(!has_tenants(&cluster));

    let next = with(orders("a=eu"), "spec.apiVersion", "2");
    assert_eq!(
        findings(cluster.deploy(ADMIN, &[next])),
        "edges whose tenant no endpoint names stop serving the API"
    );
    assert!(has_tenants(&cluster));
}

#[test]
fn a_switch_in_steps_is_published_when_the_former_server_goes() {
    let mut cluster = Cluster::new();
    for (endpoints, expected) in [("a", None), ("b+a", None), ("b", Some([Some(0); 3]))] {
        cluster.deploy(ADMIN, &[orders(endpoints)]).unwrap();
        assert_eq!(switch_times(&cluster), expected, "{endpoints}");
    }
}

#[test]
fn a_stored_record_without_tags_gets_them_once_and_keeps_its_times() {
    for stored in [
        r#"{"tenants":{"eu":5},"others":7}"#,
        r#"{"tenants":{"eu":5},"others":7,"producer_tags":"off","clusters":[]}"#,
    ] {
        let mut cluster = Cluster::new();
        cluster.deploy(ADMIN, &[orders("a")]).unwrap();
        let put = PutSwitchTimes {
            environment: ENV.clone(),
            api_id: ApiId::unchecked("orders"),
            object: stored.into(),
        };
        write_at(&mut cluster, 1, put);
        let reports = ClusterReports::default();
        let write = update_switch_times(&cluster.state, &reports).unwrap();
        let [Op::PutSwitchTimes(put)] = &write.ops[..] else {
            panic!("{stored}");
        };
        let written: Value = serde_json::from_slice(&put.object).unwrap();
        assert_eq!(written["producer_tags"], "issued");
        cluster.commit(ADMIN, write).unwrap();
        assert_eq!(switch_times(&cluster), Some([Some(5), Some(7), Some(7)]));
        let next = update_switch_times(&cluster.state, &reports).unwrap();
        assert!(next.ops.is_empty());
    }
}

#[test]
fn reported_clusters_are_written_once_and_announce_no_switch() {
    let mut reports = ClusterReports::default();
    let edge = PeerEdge {
        environment: ENV.as_str().to_owned(),
        ..PeerEdge::default()
    };
    for (id, changed_ms) in [
        ("one", None),
        ("two", Some(7)),
        ("two", Some(5)),
        ("", None),
    ] {
        let apis = vec![ApiReport {
            api_id: "orders".to_owned(),
            cluster: Some(ActiveCluster {
                cluster_id: id.to_owned(),
                changed_ms,
                ..ActiveCluster::default()
            }),
            ..ApiReport::default()
        }];
        reports.add(
            &edge,
            HealthReport {
                apis,
                ..HealthReport::default()
            },
        );
    }
    let update = |cluster: &Cluster| update_switch_times(&cluster.state, &reports).unwrap();
    let mut cluster = Cluster::new();
    cluster.deploy(ADMIN, &[orders("a")]).unwrap();
    let write = update(&cluster);
    cluster.commit(ADMIN, write).unwrap();
    cluster.deploy(ADMIN, &[orders("a+b")]).unwrap();
    assert!(update(&cluster).ops.is_empty());
    let times = published(&cluster).unwrap();
    let changes: Vec<_> = times
        .clusters
        .all()
        .iter()
        .map(|known| known.changed_ms)
        .collect();
    assert_eq!(changes, [None, Some(7)]);
    assert!(!times.has_switch());
}

#[test]
fn servers_from_a_secret_get_a_warning_and_tags_before_any_switch() {
    let mut cluster = Cluster::new();
    assert!(warns(&mut cluster, &[orders("secret")], "topics-can-move"));
    assert_eq!(
        published(&cluster).unwrap().producer_tags,
        ProducerTags::Issued
    );
}
