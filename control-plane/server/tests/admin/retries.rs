//! Calls that are retried because their response was lost.

use tidegate_proto::admin::v1::{
    ApplyRequest, ApplyResponse, CreateTokenRequest, DeleteApiRequest, DeployApiRequest,
    ListDeploymentsRequest, RevokeTokenRequest, Role, apply_result::Outcome,
};
use tonic::Code;

use crate::{
    api, deploy,
    support::{Node, apply, definition},
};

#[tokio::test]
async fn retried_deploy_returns_first_result() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], false)).await.unwrap();
    let stored = admin.apis.get_api(api("Echo")).await.unwrap().into_inner();
    let request = DeployApiRequest {
        if_match: stored.etag,
        idempotency_key: "d1".to_owned(),
        ..deploy("Echo", "first")
    };
    let first = admin
        .apis
        .deploy_api(request.clone())
        .await
        .unwrap()
        .into_inner();
    admin
        .apis
        .deploy_api(deploy("Echo", "second"))
        .await
        .unwrap();

    let again = admin
        .apis
        .deploy_api(request.clone())
        .await
        .unwrap()
        .into_inner();
    assert_eq!((again.number, again.label), (first.number, first.label));
    let list = ListDeploymentsRequest {
        api: "Echo".to_owned(),
        ..Default::default()
    };
    let listed = admin
        .apis
        .list_deployments(list)
        .await
        .unwrap()
        .into_inner();
    assert_eq!(listed.deployments.len(), 2, "nothing was deployed again");

    let other = DeployApiRequest {
        label: "other".to_owned(),
        ..request
    };
    let rejection = admin.apis.deploy_api(other).await.unwrap_err();
    assert_eq!(
        rejection.code(),
        Code::FailedPrecondition,
        "one key, two requests: {rejection}"
    );
}

#[tokio::test]
async fn retried_apply_returns_first_result() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let first = ApplyRequest {
        idempotency_key: "a1".to_owned(),
        label: "first".to_owned(),
        ..apply(&[&definition("echo", "Echo", "/echo")], true)
    };
    let summarize = |response: tonic::Response<ApplyResponse>| {
        let result = response.into_inner().results.remove(0);
        let deployment = result.deployment.clone().unwrap();
        (
            result.outcome(),
            result.etag,
            deployment.number,
            deployment.label,
        )
    };
    let response = summarize(admin.apis.apply(first.clone()).await.unwrap());
    assert_eq!(
        (response.0, response.2, response.3.as_str()),
        (Outcome::Created, 1, "first")
    );

    // Another client makes changes: the retry must neither revert them nor conflict.
    let other = apply(&[&definition("echo", "Echo", "/elsewhere")], true);
    admin.apis.apply(other).await.unwrap();
    let stored = admin.apis.get_api(api("Echo")).await.unwrap().into_inner();
    assert_eq!(
        summarize(admin.apis.apply(first.clone()).await.unwrap()),
        response
    );
    let kept = admin.apis.get_api(api("Echo")).await.unwrap().into_inner();
    assert_eq!((kept.etag, kept.deployment_number), (stored.etag, 2));

    let delete = DeleteApiRequest {
        api: "Echo".to_owned(),
        close_plans: true,
        ..DeleteApiRequest::default()
    };
    admin.apis.delete_api(delete).await.unwrap();
    assert_eq!(summarize(admin.apis.apply(first).await.unwrap()), response);
    let missing = admin.apis.get_api(api("Echo")).await.unwrap_err();
    assert_eq!(missing.code(), Code::NotFound);
}

#[tokio::test]
async fn retried_delete_and_revoke_are_no_ops() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    let key = || "k".to_owned();

    let request = CreateTokenRequest {
        name: "reader".to_owned(),
        role: Role::Viewer.into(),
        ..CreateTokenRequest::default()
    };
    let created = admin
        .tokens
        .create_token(request)
        .await
        .unwrap()
        .into_inner();
    let id = created.token.unwrap().id;
    let revoke = RevokeTokenRequest {
        id,
        idempotency_key: key(),
    };
    let delete = DeleteApiRequest {
        api: "Echo".to_owned(),
        close_plans: true,
        idempotency_key: key(),
        ..DeleteApiRequest::default()
    };
    for _time in 0..2 {
        admin.tokens.revoke_token(revoke.clone()).await.unwrap();
        admin.apis.delete_api(delete.clone()).await.unwrap();
    }
    // Same name, but not the resource of the first call.
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    admin.apis.delete_api(delete.clone()).await.unwrap();
    admin.apis.get_api(api("Echo")).await.unwrap();

    let new = DeleteApiRequest {
        idempotency_key: "l".to_owned(),
        ..delete
    };
    admin.apis.delete_api(new.clone()).await.unwrap();
    let missing = DeleteApiRequest {
        idempotency_key: "m".to_owned(),
        ..new
    };
    let rejection = admin.apis.delete_api(missing).await.unwrap_err();
    assert_eq!(rejection.code(), Code::NotFound);
}
