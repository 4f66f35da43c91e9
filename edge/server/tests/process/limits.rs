//! Cluster-wide limits across several edges, with a real counter owner and without one.

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpStream;

use crate::{
    assert_serves, install_provider, published,
    support::{Outcome, edge::Edge, eventually, node::Node, upstream, view_signer::ViewSigner},
};

/// A flow that allows `limit` requests a minute, with extra configuration fields.
fn limited(limit: u64, fields: &Value) -> Value {
    let mut configuration = json!({
        "addHeaders": true,
        "rate": {"limit": limit, "periodTime": 1, "periodTimeUnit": "MINUTES", "useKeyOnly": true, "key": "all"},
    });
    if let (Some(all), Some(fields)) = (configuration.as_object_mut(), fields.as_object()) {
        all.extend(fields.clone());
    }
    let step = json!({"name": "limit", "enabled": true, "policy": "rate-limit", "configuration": configuration});
    json!([{"name": "limited", "enabled": true, "request": [step]}])
}

/// Sends `count` requests to each edge in turn and counts the responses by status.
async fn statuses(edges: &[&Edge], path: &str, count: usize) -> Outcome<Vec<(u16, usize)>> {
    let mut found = std::collections::BTreeMap::new();
    for _ in 0..count {
        for edge in edges {
            *found.entry(edge.get(path).await?.0).or_default() += 1;
        }
    }
    Ok(found.into_iter().collect())
}

/// Returns the metrics line that counts the requests that waited for an owner.
async fn waits(edge: &Edge) -> Outcome<String> {
    let (_, metrics) = edge.technical("/metrics").await?;
    let mut lines = metrics.lines();
    let waits = lines.find(|line| line.starts_with("tidegate_edge_quota_waits_total "));
    Ok(waits.ok_or("the waits metric is missing")?.to_owned())
}

async fn until_owned(edge: &Edge) -> Outcome {
    eventually("an owner of counters", || async {
        let (_, metrics) = edge.technical("/metrics").await.ok()?;
        let is_reached = metrics.contains("tidegate_edge_quota_owner_up{node=\"1\"} 1");
        is_reached.then_some(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn raises_soft_open_file_limit() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = Edge::start_within(256, 4_096, directory.path(), node.address).await?;
    edge.until_ready().await?;
    let mut clients = Vec::new();
    for _ in 0..400 {
        clients.push(TcpStream::connect(edge.address()).await?);
    }
    eventually("all clients to be accepted", || async {
        (edge.open_files().ok()? > clients.len()).then_some(())
    })
    .await?;
    assert_serves(&edge).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn more_clients_than_open_files_leave_a_reserve() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = Edge::start_within(256, 256, directory.path(), node.address).await?;
    edge.until_ready().await?;
    let mut clients = Vec::new();
    for _ in 0..400 {
        clients.push(TcpStream::connect(edge.address()).await?);
    }
    eventually("clients to be shed", || async {
        let (_, metrics) = edge.technical("/metrics").await.ok()?;
        metrics.contains("tidegate_edge_shed_total{").then_some(())
    })
    .await?;
    assert!(edge.open_files()? < 200);
    assert_eq!(edge.technical("/health/live").await?.0, 200);
    assert_serves(&edge).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn edges_share_limit_and_degrade_as_configured() -> Outcome {
    install_provider();
    let (directory, other) = (TempDir::new()?, TempDir::new()?);
    let mut view_signer = ViewSigner::new()?;
    let upstream = upstream::start().await?;
    for (path, limit, fields) in [
        ("lease", 30, json!({})),
        ("exact", 20, json!({"mode": "exact"})),
        ("closed", 10, json!({"onUnreachable": "closed"})),
    ] {
        let flows = limited(limit, &fields);
        view_signer.put_api_in(path, &format!("/{path}"), &upstream, &flows)?;
    }
    view_signer.publish()?;
    let node = Node::start(view_signer, directory.path()).await?;
    std::fs::copy(
        directory.path().join("edge.join"),
        other.path().join("edge.join"),
    )?;
    let first = Edge::start(directory.path(), node.address).await?;
    let second = Edge::start(other.path(), node.address).await?;
    let edges = [&first, &second];
    for edge in edges {
        edge.until_ready().await?;
        until_owned(edge).await?;
    }

    let found = statuses(&edges, "/lease", 40).await?;
    assert_eq!(found, [(200, 30), (429, 50)], "for both edges together");
    let found = statuses(&edges, "/exact", 30).await?;
    assert_eq!(found, [(200, 20), (429, 40)], "for both edges together");
    let found = statuses(&edges, "/closed", 1).await?;
    assert_eq!(found, [(200, 2)]);

    drop(node);
    let lost = "tidegate_edge_quota_owner_up{node=\"1\"} 0";
    eventually("the loss of the owner", || async {
        let (_, metrics) = first.technical("/metrics").await.ok()?;
        metrics.contains(lost).then_some(())
    })
    .await?;
    let before = waits(&first).await?;
    let found = statuses(&[&first], "/closed", 50).await?;
    let allowed = found.iter().find(|(status, _)| *status == 200);
    let allowed = allowed.map_or(0, |(_, count)| *count);
    assert!(allowed <= 8, "only its leased tokens: {found:?}");
    assert!(found.iter().any(|(status, _)| *status == 500), "{found:?}");
    assert_eq!(waits(&first).await?, before, "no request waits");
    Ok(())
}
