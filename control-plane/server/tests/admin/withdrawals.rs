//! Access can be withdrawn while the disk is nearly full.

use tidegate_proto::admin::v1::{
    CreateUserRequest, KeyActionRequest, ListKeysRequest, LoginRequest, MemberKind, MemberRef,
    PlanRequest, PutMemberRequest, RevokeTokenRequest, StopApiRequest, SubscriptionActionRequest,
    Target, TargetKind, UpdateUserRequest, login_service_client::LoginServiceClient,
};
use tonic::Status;

use crate::{
    deploy,
    edge::edge_token_request,
    subscriptions::{prepare, subscribe},
    support::{Node, apply, definition},
};

const FULL_DISK: &[&str] = &["--disk-reserve-mib", "1000000000000"];

#[track_caller]
fn assert_disk_full<T: std::fmt::Debug>(result: Result<T, Status>) {
    let status = result.unwrap_err();
    assert!(status.message().contains("nearly full"), "{status}");
}

#[tokio::test]
async fn consumers_lose_access_on_a_full_disk_and_gain_none() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    prepare(&mut admin).await.unwrap();
    for (path, deploys) in [("/old", true), ("/new", false)] {
        let document = definition("edited", "Edited", path);
        admin
            .apis
            .apply(apply(&[&document], deploys))
            .await
            .unwrap();
    }
    let created = admin
        .subscriptions
        .create_subscription(subscribe("Gold", ""));
    let id = created.await.unwrap().into_inner().subscription.unwrap().id;
    node.kill().unwrap();
    let node = Node::start_with(directory.path(), FULL_DISK).unwrap();
    let admin = node.admin().await.unwrap();
    let (mut apis, mut subscriptions) = (admin.apis, admin.subscriptions);

    let keys = subscriptions.list_keys(ListKeysRequest {
        subscription: id.clone(),
        ..Default::default()
    });
    let key = keys.await.unwrap().into_inner().keys.remove(0).id;
    let revoke = KeyActionRequest {
        key,
        ..Default::default()
    };
    subscriptions.revoke_key(revoke).await.unwrap();
    let action = || SubscriptionActionRequest {
        id: id.clone(),
        ..Default::default()
    };
    subscriptions.pause_subscription(action()).await.unwrap();
    assert_disk_full(subscriptions.resume_subscription(action()).await);
    subscriptions.close_subscription(action()).await.unwrap();
    for api in ["Echo", "Edited"] {
        let plan = PlanRequest {
            api: api.into(),
            plan: "Free".into(),
            ..Default::default()
        };
        apis.close_plan(plan).await.unwrap();
    }
    apis.deploy_api(deploy("Echo", "")).await.unwrap();
    assert_disk_full(apis.deploy_api(deploy("Edited", "")).await);
    let stop = StopApiRequest {
        api: "Edited".into(),
        ..Default::default()
    };
    apis.stop_api(stop).await.unwrap();
}

#[tokio::test]
async fn operators_log_in_and_lose_access_on_a_full_disk() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let (user, password) = ("ada".to_owned(), "correct horse battery".to_owned());
    let create = CreateUserRequest {
        name: user.clone(),
        password: password.clone(),
        ..Default::default()
    };
    admin.users.create_user(create).await.unwrap();
    let created = admin.tokens.create_token(edge_token_request(1)).await;
    let id = created.unwrap().into_inner().token.unwrap().id;
    node.kill().unwrap();
    let node = Node::start_with(directory.path(), FULL_DISK).unwrap();
    let mut admin = node.admin().await.unwrap();

    let mut logins = LoginServiceClient::new(node.channel().await.unwrap());
    logins.login(LoginRequest { user, password }).await.unwrap();
    let disable = |disabled| UpdateUserRequest {
        user: "ada".into(),
        disabled: Some(disabled),
        ..Default::default()
    };
    admin.users.update_user(disable(true)).await.unwrap();
    assert_disk_full(admin.users.update_user(disable(false)).await);
    let revoke = RevokeTokenRequest {
        id,
        ..Default::default()
    };
    admin.tokens.revoke_token(revoke).await.unwrap();
    assert_disk_full(admin.tokens.create_token(edge_token_request(1)).await);
}

#[tokio::test]
async fn a_member_is_demoted_on_a_full_disk_and_none_is_added() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    prepare(&mut admin).await.unwrap();
    for name in ["ada", "bob"] {
        let create = CreateUserRequest {
            name: name.into(),
            ..Default::default()
        };
        admin.users.create_user(create).await.unwrap();
    }
    let put = |name: &str, role: &str| PutMemberRequest {
        target: Some(Target {
            kind: TargetKind::Api.into(),
            id: "Echo".into(),
            ..Default::default()
        }),
        member: Some(MemberRef {
            kind: MemberKind::User.into(),
            name: name.into(),
            ..Default::default()
        }),
        roles: vec![role.into()],
        ..Default::default()
    };
    admin.members.put_member(put("ada", "OWNER")).await.unwrap();
    node.kill().unwrap();
    let node = Node::start_with(directory.path(), FULL_DISK).unwrap();
    let mut members = node.admin().await.unwrap().members;

    members.put_member(put("ada", "USER")).await.unwrap();
    assert_disk_full(members.put_member(put("bob", "USER")).await);
}
