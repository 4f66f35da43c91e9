//! Authorisation, and the secrets that bootstrap writes.

use std::{fs, os::unix::fs::PermissionsExt as _};

use tidegate_proto::admin::v1::{
    CreateTokenRequest, GetStatusRequest, ListApisRequest, ListTokensRequest, RevokeTokenRequest,
    Role, WatchRequest, WhoAmIRequest,
};
use tidegate_testkit::TEST_TIMEOUT;
use tonic::Code;

use crate::{
    edge::edge_token_request,
    support::{Node, apply, definition},
};

#[tokio::test]
async fn bootstrap_writes_private_files_and_admin_token() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    for file in ["admin-token", "root.key", "cluster.key"] {
        let mode = fs::metadata(directory.path().join(file))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600, "{file}");
    }
    let mut admin = node.admin().await.unwrap();
    let me = admin
        .tokens
        .who_am_i(WhoAmIRequest {})
        .await
        .unwrap()
        .into_inner();
    assert_eq!((me.name.as_str(), me.role()), ("admin", Role::Admin));
    let status = admin
        .cluster
        .get_status(GetStatusRequest {})
        .await
        .unwrap()
        .into_inner();
    assert_eq!((status.node_id, status.leader_id, status.epoch), (1, 1, 1));
    drop(admin);
    assert!(node.stop().unwrap());
}

#[tokio::test]
async fn roles_allow_only_their_methods() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let list = ListApisRequest::default;
    for token in [None, Some("tdg_abc.def")] {
        let mut stranger = node.clients(token).await.unwrap();
        let rejection = stranger.apis.list_apis(list()).await.unwrap_err();
        assert_eq!(rejection.code(), Code::Unauthenticated, "{token:?}");
    }

    let mut admin = node.admin().await.unwrap();
    let wanted = CreateTokenRequest {
        name: "reader".to_owned(),
        role: Role::Viewer.into(),
        ..CreateTokenRequest::default()
    };
    let created = admin
        .tokens
        .create_token(wanted)
        .await
        .unwrap()
        .into_inner();
    let mut viewer = node.clients(Some(&created.secret)).await.unwrap();
    viewer.apis.list_apis(list()).await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    let rejection = viewer
        .apis
        .apply(apply(&[&document], true))
        .await
        .unwrap_err();
    assert_eq!(rejection.code(), Code::PermissionDenied);

    let created = admin
        .tokens
        .create_token(edge_token_request(1))
        .await
        .unwrap();
    let token = created.into_inner().secret;
    let mut edge = node.clients(Some(&token)).await.unwrap();
    let rejection = edge.apis.list_apis(list()).await.unwrap_err();
    assert_eq!(rejection.code(), Code::PermissionDenied);
}

#[tokio::test]
async fn rejects_revoked_token_and_keeps_last_admin() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let wanted = CreateTokenRequest {
        name: "reader".to_owned(),
        role: Role::Viewer.into(),
        idempotency_key: "one".to_owned(),
        ..CreateTokenRequest::default()
    };
    let created = admin
        .tokens
        .create_token(wanted.clone())
        .await
        .unwrap()
        .into_inner();
    let again = admin
        .tokens
        .create_token(wanted)
        .await
        .unwrap()
        .into_inner();
    assert_eq!(created, again, "a repeated call gives the same token");

    let mut viewer = node.clients(Some(&created.secret)).await.unwrap();
    let revoke = |id: &str| RevokeTokenRequest {
        id: id.to_owned(),
        ..RevokeTokenRequest::default()
    };
    let id = created.token.unwrap().id;
    admin.tokens.revoke_token(revoke(&id)).await.unwrap();
    let rejection = viewer
        .apis
        .list_apis(ListApisRequest::default())
        .await
        .unwrap_err();
    assert_eq!(rejection.code(), Code::Unauthenticated);

    let tokens = admin
        .tokens
        .list_tokens(ListTokensRequest {})
        .await
        .unwrap()
        .into_inner()
        .tokens;
    let last = tokens
        .iter()
        .find(|token| token.role() == Role::Admin)
        .unwrap();
    let rejection = admin
        .tokens
        .revoke_token(revoke(&last.id))
        .await
        .unwrap_err();
    assert_eq!(rejection.code(), Code::FailedPrecondition);
}

#[tokio::test]
async fn non_expiring_admin_always_remains() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let make = async |ttl_seconds: u64| {
        let wanted = CreateTokenRequest {
            name: format!("admin for {ttl_seconds}"),
            role: Role::Admin.into(),
            ttl_seconds,
            ..CreateTokenRequest::default()
        };
        let mut admin = node.admin().await.unwrap();
        admin
            .tokens
            .create_token(wanted)
            .await
            .unwrap()
            .into_inner()
    };
    let revoke = |id: &str| RevokeTokenRequest {
        id: id.to_owned(),
        ..RevokeTokenRequest::default()
    };
    let who = admin.tokens.who_am_i(WhoAmIRequest {}).await.unwrap();
    let first = who.into_inner().token_id;
    let temporary = make(3600).await.token.unwrap().id;
    let rejection = admin.tokens.revoke_token(revoke(&first)).await.unwrap_err();
    assert_eq!(rejection.code(), Code::FailedPrecondition);
    admin.tokens.revoke_token(revoke(&temporary)).await.unwrap();

    // Two admins revoke each other concurrently; one remains.
    let second = make(0).await;
    let mut other = node.clients(Some(&second.secret)).await.unwrap();
    let (one, another) = tokio::join!(
        admin.tokens.revoke_token(revoke(&second.token.unwrap().id)),
        other.tokens.revoke_token(revoke(&first)),
    );
    assert!(one.is_ok() != another.is_ok(), "{one:?} {another:?}");
}

#[tokio::test]
async fn revocation_closes_watch() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let wanted = CreateTokenRequest {
        name: "reader".to_owned(),
        role: Role::Viewer.into(),
        ..CreateTokenRequest::default()
    };
    let created = admin.tokens.create_token(wanted).await.unwrap();
    let created = created.into_inner();
    let mut viewer = node.clients(Some(&created.secret)).await.unwrap();
    let events = viewer.watch.watch(WatchRequest::default()).await.unwrap();
    let mut events = events.into_inner();
    let revoke = RevokeTokenRequest {
        id: created.token.unwrap().id,
        ..RevokeTokenRequest::default()
    };
    admin.tokens.revoke_token(revoke).await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    let ended = tokio::time::timeout(TEST_TIMEOUT, async {
        loop {
            match events.message().await {
                Ok(Some(event)) => assert_ne!(event.kind, "api", "{event:?}"),
                Ok(None) => panic!("it ends without a reason"),
                Err(status) => return status,
            }
        }
    });
    assert_eq!(ended.await.unwrap().code(), Code::Unauthenticated);
}

#[tokio::test]
async fn token_list_is_complete_beyond_one_page() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..20 {
        let mut tokens = admin.tokens.clone();
        tasks.spawn(async move {
            for _ in 0..50 {
                let request = CreateTokenRequest {
                    name: "reader".to_owned(),
                    role: Role::Viewer.into(),
                    ..CreateTokenRequest::default()
                };
                tokens.create_token(request).await.unwrap();
            }
        });
    }
    tasks.join_all().await;
    let listed = admin.tokens.list_tokens(ListTokensRequest {}).await;
    assert_eq!(listed.unwrap().into_inner().tokens.len(), 1001);
}
