//! Deployments on an edge that lacks a secret.

use anyhow::{Context as _, Result};
use serde_json::json;
use tidegate_model::{SECRET_PENDING, SECRET_UNAVAILABLE};
use tidegate_proto::{
    admin::v1::{
        DebugApiRequest, Deployment, DiagnoseRequest, ListDeploymentsRequest, ListEdgesRequest,
        WatchDeploymentRequest, edge_progress::Phase,
    },
    report::v1::HttpRequest,
    sync::v1::{Ack, Nack, NackItem, Position, ack, edge_message::Kind},
};
use tidegate_testkit::TEST_TIMEOUT;
use tidegate_wire::status::field_violations;
use tokio::time::timeout;

use crate::{
    edge::{Edge, Stream, edge_token_request},
    support::{Clients, Node, apply, definition},
};

/// Reports a deployment as active, except for an object with `code`.
async fn report(stream: &Stream, deployment: &Deployment, code: Option<&str>) -> Result<()> {
    let position = Some(Position {
        epoch: u64::MAX,
        revision: deployment.revision,
        root: vec![1; 32].into(),
    });
    let items = Vec::from_iter(code.map(|code| NackItem {
        kind: "api".to_owned(),
        id: deployment.api_id.clone(),
        object_hash: deployment.object_hash.clone(),
        code: code.to_owned(),
        message: "why".to_owned(),
        ..NackItem::default()
    }));
    let nack = Nack {
        position: position.clone(),
        items,
    };
    stream.send(Kind::Nack(nack)).await?;
    let phase = ack::Phase::Active.into();
    stream
        .send(Kind::Ack(Ack {
            position,
            phase,
            apply_ms: 0,
        }))
        .await
}

/// Waits until the edge's last report is known, and the history, the list of edges and the diagnosis show `code`.
async fn expect_rejection(admin: &mut Clients, code: Option<&str>) -> Result<()> {
    let shown = async {
        loop {
            let edges = admin.edges.list_edges(ListEdgesRequest {}).await?;
            let edge = edges.into_inner().edges.remove(0);
            let request = ListDeploymentsRequest {
                api: "Echo".to_owned(),
                ..ListDeploymentsRequest::default()
            };
            let history = admin.apis.list_deployments(request).await?.into_inner();
            let findings = admin
                .cluster
                .diagnose(DiagnoseRequest {})
                .await?
                .into_inner()
                .findings;
            if edge.revision > 0
                && edge.refusals.iter().map(|one| &*one.code).eq(code)
                && edge.last_refusal.is_empty() == code.is_none()
                && history.deployments[0]
                    .refusals
                    .iter()
                    .map(|one| &*one.code)
                    .eq(code)
                && findings.iter().any(|one| one.code == "OBJECTS_REFUSED") == code.is_some()
            {
                return Ok(());
            }
        }
    };
    timeout(TEST_TIMEOUT, shown)
        .await
        .with_context(|| format!("{code:?} is not shown"))?
}

#[tokio::test]
async fn missing_secret_is_a_rejection_only_while_it_lasts() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let node = Node::start(directory.path())?;
    let mut admin = node.admin().await?;
    let document = definition("echo", "Echo", "/echo");
    let mut applied = admin
        .apis
        .apply(apply(&[&document], true))
        .await?
        .into_inner();
    let deployment = applied
        .results
        .remove(0)
        .deployment
        .context("not deployed")?;
    let token = admin.tokens.create_token(edge_token_request(1)).await?;
    let edge = Edge::join(&node, &token.into_inner().secret, "fra").await?;
    let mut stream = edge.stream(&node).await?;
    stream.next().await?;
    // Rejections are recorded only for objects in the edge's view, so that must be published first.
    let published = async {
        loop {
            let listed = admin.edges.list_edges(ListEdgesRequest {}).await?;
            if listed.get_ref().edges.iter().any(|edge| edge.lag > 0) {
                return anyhow::Ok(());
            }
        }
    };
    timeout(TEST_TIMEOUT, published).await??;
    let watch = WatchDeploymentRequest {
        api: "Echo".to_owned(),
        number: 1,
        ..WatchDeploymentRequest::default()
    };

    for (code, phase) in [
        (Some(SECRET_UNAVAILABLE), Phase::Refused),
        (None, Phase::Active),
    ] {
        report(&stream, &deployment, Some(SECRET_PENDING)).await?;
        expect_rejection(&mut admin, None).await?;
        let mut progress = admin
            .apis
            .watch_deployment(watch.clone())
            .await?
            .into_inner();
        let first = progress.message().await?.context("no progress")?;
        assert_eq!(
            (first.edges[0].phase(), first.settled),
            (Phase::Pending, false)
        );

        report(&stream, &deployment, code).await?;
        let last = progress.message().await?.context("no progress")?;
        assert_eq!((last.edges[0].phase(), last.settled), (phase, true));
        expect_rejection(&mut admin, code).await?;
    }
    let applied = admin
        .apis
        .apply(apply(&[&document], true))
        .await?
        .into_inner();
    assert_eq!(
        applied.results[0]
            .deployment
            .as_ref()
            .map(|one| one.refusals.len()),
        Some(0)
    );

    // The secret may turn out to be unusable. That reason is recorded, and stays.
    report(&stream, &deployment, Some("invalid")).await?;
    expect_rejection(&mut admin, Some("invalid")).await
}

#[tokio::test]
async fn draft_with_a_secret_in_a_forbidden_field_is_not_debugged() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let node = Node::start(directory.path())?;
    let mut admin = node.admin().await?;
    let mut document = definition("echo", "Echo", "/echo");
    document["flows"] = json!([{"name": "{#secrets.get('/files/key')}"}]);
    admin.apis.apply(apply(&[&document], false)).await?;
    let request = DebugApiRequest {
        api: "Echo".to_owned(),
        request: Some(HttpRequest {
            method: "GET".to_owned(),
            target: "/echo".to_owned(),
            ..HttpRequest::default()
        }),
        ..DebugApiRequest::default()
    };
    let rejection = admin.debug.debug_api(request).await.unwrap_err();
    assert_eq!(field_violations(&rejection)[0].field, "flows[0].name");
    Ok(())
}
