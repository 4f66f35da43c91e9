//! The migration completes the message APIs and reviews of earlier releases, also if it is interrupted or runs twice.

use serde_json::{Value, json};
use tidegate_control_admin_apis::review_state::{REVIEWS, Review, State};
use tidegate_control_admin_core::{PreparedWrite, lookup};
use tidegate_model::api::GroupScope;
use tidegate_state::{ApiId, Collection as _, Reply, op::SetApiState, query};

use super::cluster::{ADMIN, Cluster, ENV, api, group, running};
use crate::admin::data_migration::next_transactions;

/// Applies only the first transaction of each round, as if the node crashed after each.
pub(super) fn migrate(cluster: &mut Cluster) {
    for _ in 0..10 {
        let transactions = next_transactions(&cluster.state, cluster.time_ms).unwrap();
        let Some(first) = transactions.first() else {
            return;
        };
        let reply = cluster.run(first);
        assert!(matches!(reply, Reply::Done { .. }), "{reply:?}");
        // Another node proposes the same.
        let reply = cluster.run(first);
        assert!(matches!(reply, Reply::Conflict { .. }), "{reply:?}");
    }
    panic!("the migration does not end");
}

/// Returns the live object without converting it.
fn stored_object(cluster: &Cluster, id: &str) -> Value {
    let live = query::live(&cluster.state, ENV, "api", id)
        .unwrap()
        .unwrap();
    let hash = query::hash_of(&live.value.object_hash).unwrap();
    serde_json::from_slice(&query::object(&cluster.state, &hash).unwrap().unwrap()).unwrap()
}

/// Deploys an API whose object is that of a message API without a scope.
fn deploy_without_scope(cluster: &mut Cluster, id: &str, started: bool) {
    cluster
        .deploy(ADMIN, &[api(id, &format!("/{id}"))])
        .unwrap();
    let mut object = stored_object(cluster, id);
    object["definition"]["type"] = "message".into();
    object["started"] = started.into();
    let op = SetApiState {
        environment: ENV.clone(),
        api_id: ApiId::unchecked(id),
        started,
        object: object.to_string().into(),
    };
    let write = PreparedWrite::from(vec![op.into()]);
    cluster.commit("ada", write).unwrap();
}

#[test]
fn a_message_api_gets_its_scope_and_keeps_its_state_and_author() {
    let mut cluster = Cluster::new();
    cluster.time_ms = 5;
    deploy_without_scope(&mut cluster, "running", true);
    deploy_without_scope(&mut cluster, "stopped", false);
    cluster.time_ms = 9;
    migrate(&mut cluster);
    for (id, started) in [("running", true), ("stopped", false)] {
        let object = stored_object(&cluster, id);
        assert_eq!(
            object["messaging"]["group_scope"],
            json!(GroupScope::Client)
        );
        assert_eq!(object["started"], started);
        let api = lookup::api(&cluster.state, ENV, id).unwrap();
        assert_eq!((api.actor.as_str(), api.updated_ms), ("ada", 5));
    }
}

/// Deploys the groups `before` and `after` at the times 1 and 3, and the API `shop`, which runs `used`, at the time 2.
fn with_groups(used: &str) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.time_ms = 1;
    let groups = [group("before", "before", "1"), group("after", "after", "1")];
    cluster.deploy(ADMIN, &groups).unwrap();
    cluster.time_ms = 2;
    let shop = running(api("shop", "/shop"), used);
    cluster.deploy(ADMIN, &[shop]).unwrap();
    cluster.time_ms = 3;
    let changed = group("after", "after", "2");
    cluster.deploy(ADMIN, &[changed]).unwrap();
    cluster
}

#[test]
fn a_review_records_only_the_groups_that_have_not_changed_since() {
    for (used, expected) in [("before", &["before"][..]), ("after", &[])] {
        let mut cluster = with_groups(used);
        let review = Review {
            state: State::ReviewOk,
            time_ms: 2,
            accepted: [(1, "digest".to_owned())].into(),
            ..Review::default()
        };
        let op = review.put_op(ENV, &ApiId::unchecked("shop"));
        cluster.commit(ADMIN, vec![op].into()).unwrap();
        migrate(&mut cluster);

        let stored = REVIEWS.get(&cluster.state, ENV, "shop").unwrap().unwrap();
        let review: Review = serde_json::from_slice(&stored.value.document).unwrap();
        assert_eq!(Vec::from_iter(review.groups.keys()), expected);
        assert_eq!(Vec::from_iter(review.accepted_groups.keys()), expected);
    }
}

#[test]
fn current_data_needs_no_transaction() {
    let cluster = with_groups("before");
    assert!(next_transactions(&cluster.state, 0).unwrap().is_empty());
}
