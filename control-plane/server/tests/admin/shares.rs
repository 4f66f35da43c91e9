//! A caller that has used up a limit takes nothing from other callers, and can still withdraw access.

use std::time::Duration;

use futures::future::try_join_all;
use tidegate_proto::admin::v1::{
    CreateTokenRequest, CreateUserRequest, Role, StopApiRequest, WatchRequest,
};
use tidegate_telemetry::clock::now_ms;
use tonic::Code;

use crate::{
    api,
    support::{Node, apply, definition},
};

#[tokio::test]
async fn one_caller_cannot_take_all_watch_streams() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let token = CreateTokenRequest {
        name: "other".into(),
        role: Role::Viewer.into(),
        ..Default::default()
    };
    let token = admin.tokens.create_token(token).await.unwrap().into_inner();
    let mut streams = Vec::new();
    for _connection in 0..8 {
        let client = node.admin().await.unwrap().watch;
        let opening = (0..128).map(async |_| client.clone().watch(WatchRequest::default()).await);
        streams.extend(try_join_all(opening).await.unwrap());
    }
    let rejected = admin.watch.watch(WatchRequest::default()).await;
    assert_eq!(rejected.unwrap_err().code(), Code::ResourceExhausted);
    let mut other = node.clients(Some(&token.secret)).await.unwrap();
    other.watch.watch(WatchRequest::default()).await.unwrap();
}

#[tokio::test]
async fn withdrawals_have_their_own_rate_limit() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start_with(directory.path(), &["--admin-rate-limit", "1"]).unwrap();
    let mut admin = node.admin().await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    while admin.apis.get_api(api("Echo")).await.is_ok() {}
    let stop = StopApiRequest {
        api: "Echo".into(),
        ..Default::default()
    };
    admin.apis.stop_api(stop).await.unwrap();
}

#[tokio::test]
async fn only_valid_tokens_count_against_their_user() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let user = CreateUserRequest {
        name: "ada".into(),
        ..Default::default()
    };
    admin.users.create_user(user).await.unwrap();
    let mut create = async |ttl_seconds| {
        let request = CreateTokenRequest {
            name: "ci".into(),
            user: "ada".into(),
            ttl_seconds,
            ..Default::default()
        };
        admin.tokens.create_token(request).await
    };
    let short = create(1).await.unwrap().into_inner().token.unwrap();
    for _ in 0..99 {
        create(3600).await.unwrap();
    }
    while now_ms() <= short.expires_ms {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    create(3600).await.unwrap();
    let rejection = create(3600).await.unwrap_err();
    assert!(rejection.message().contains("at most 100"), "{rejection}");
}
