//! Lists return the revision from which to start a watch.

use std::collections::BTreeSet;

use tidegate_proto::admin::v1::{self as pb, watch_event::Operation};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::time::timeout;

use crate::{
    deploy,
    support::{Node, apply, definition},
};

#[tokio::test]
async fn every_list_has_a_revision() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], false)).await.unwrap();
    let deployed = admin.apis.deploy_api(deploy("Echo", "")).await.unwrap();
    let written = deployed.into_inner().revision;
    let history = pb::ListDeploymentsRequest {
        api: "Echo".to_owned(),
        ..pb::ListDeploymentsRequest::default()
    };
    let search = pb::SearchSubscriptionsRequest {
        api: "Echo".to_owned(),
        ..pb::SearchSubscriptionsRequest::default()
    };
    macro_rules! check {
        ($service:ident.$call:ident($request:expr)) => {
            let listed = admin.$service.$call($request).await.unwrap().into_inner();
            assert!(listed.revision >= written, stringify!($call));
        };
    }
    check!(apis.list_apis(pb::ListApisRequest::default()));
    check!(apis.search_apis(pb::SearchApisRequest::default()));
    check!(apis.list_deployments(history));
    check!(applications.list_applications(pb::ListApplicationsRequest::default()));
    check!(applications.search_applications(pb::SearchApplicationsRequest::default()));
    check!(subscriptions.list_subscriptions(pb::ListSubscriptionsRequest::default()));
    check!(subscriptions.search_subscriptions(search));
    check!(tokens.list_tokens(pb::ListTokensRequest::default()));
    check!(edges.list_tags(pb::ListTagsRequest::default()));
    check!(edges.list_edges(pb::ListEdgesRequest::default()));
    check!(quotas.list_quotas(pb::ListQuotasRequest::default()));
}

#[tokio::test]
async fn a_list_and_a_watch_from_its_revision_show_each_write_once() {
    const APIS: usize = 20;
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let mut writer = admin.apis.clone();
    let writing = tokio::spawn(async move {
        for id in (0..APIS).map(|number| format!("api-{number}")) {
            let document = definition(&id, &id, &format!("/{id}"));
            writer.apply(apply(&[&document], false)).await.unwrap();
        }
    });
    let mut lists = Vec::new();
    while !writing.is_finished() {
        let listed = admin.apis.list_apis(pb::ListApisRequest::default());
        lists.push(listed.await.unwrap().into_inner());
        lists.dedup();
    }
    writing.await.unwrap();
    for list in lists {
        let mut known: BTreeSet<String> = list.apis.into_iter().map(|api| api.id).collect();
        let request = pb::WatchRequest {
            kind: "api".to_owned(),
            after_revision: list.revision,
            ..pb::WatchRequest::default()
        };
        let mut events = admin.watch.watch(request).await.unwrap().into_inner();
        while known.len() < APIS {
            let event = timeout(TEST_TIMEOUT, events.message()).await.unwrap();
            let event = event.unwrap().unwrap();
            assert_eq!(event.operation(), Operation::Put, "a write was skipped");
            assert!(known.insert(event.id), "a write was repeated");
        }
    }
}
