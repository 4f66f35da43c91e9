//! The edge in rollouts: which version it serves, and what it reports to the gates.

use prost::Message as _;
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_proto::{
    report::v1::RolloutCounts,
    sync::v1::{RolloutsAsk, Wave, Waves, answer, ask},
};
use tidegate_sync::{
    node::{RejectedObject, Report},
    waves::{CANDIDATE_KIND, WAVES_KIND},
};
use tidegate_view::{Hash, object_hash};

use crate::{
    install_provider, published,
    support::{Outcome, edge::Edge, eventually, node::Node, upstream},
};

/// Starts an edge in the region "eu". Without probation, so that the crash gate cannot rely on it.
async fn start(directory: &TempDir, node: &Node) -> Outcome<Edge> {
    let settings = "--region eu --stable-after 0s --analytics-flush-interval 20ms";
    let settings: Vec<_> = settings.split(' ').collect();
    let edge = Edge::start_with(directory.path(), node.address, &settings).await?;
    edge.until_ready().await?;
    Ok(edge)
}

/// Adds a candidate with one step that moves the API from `/echo` to `/new`, and returns its hash.
async fn put_candidate(node: &Node, step: Value) -> Outcome<Hash> {
    let upstream = upstream::start().await?;
    let flows = json!([{"name": "new", "enabled": true, "request": [step]}]);
    node.view_signer(|signer| {
        let old = signer.take("api", "echo")?;
        signer.put_api_in("echo", "/new", &upstream, &flows)?;
        let new = signer.take("api", "echo")?;
        let hash = object_hash(&new);
        signer.put_bytes("api", "echo", old);
        signer.put_bytes(CANDIDATE_KIND, "echo", new);
        Ok(hash)
    })
}

/// A valid step. Each delay makes another candidate.
fn delay(time: u32) -> Value {
    let configuration = json!({"time": time, "timeUnit": "MILLISECONDS"});
    json!({"name": "delay", "enabled": true, "policy": "latency", "configuration": configuration})
}

/// Publishes one wave for each region, and waits until the edge has activated them.
async fn publish_waves(node: &Node, edge: &Edge, regions: &[&str]) -> Outcome {
    let waves = regions.iter().map(|region| Wave {
        region: (*region).to_owned(),
        tag: String::new(),
        rank_max: u64::MAX,
        tenants: None,
    });
    let waves = Waves {
        deployment: 2,
        waves: waves.collect(),
    };
    node.view_signer(|signer| signer.put_bytes(WAVES_KIND, "echo", waves.encode_to_vec().into()));
    publish(node, edge).await
}

async fn publish(node: &Node, edge: &Edge) -> Outcome {
    node.view_signer(|signer| signer.publish())?;
    let newest = node.view_signer(|signer| signer.newest());
    let newest = newest.ok_or("nothing is published")?;
    edge.until_revision(newest.position.revision).await
}

async fn end(node: &Node, edge: &Edge, completes: bool) -> Outcome {
    node.view_signer(|signer| -> Outcome {
        signer.take(WAVES_KIND, "echo")?;
        let candidate = signer.take(CANDIDATE_KIND, "echo")?;
        if completes {
            signer.put_bytes("api", "echo", candidate);
        }
        Ok(())
    })?;
    publish(node, edge).await
}

/// Returns the version that the edge serves. Each call is one request of the API.
async fn version(edge: &Edge) -> Outcome<&'static str> {
    match (edge.get("/echo").await?.0, edge.get("/new").await?.0) {
        (200, 404) => Ok("old"),
        (404, 200) => Ok("new"),
        statuses => Err(format!("neither version is served: {statuses:?}").into()),
    }
}

async fn counts(node: &Node) -> Option<RolloutCounts> {
    let api_ids = vec!["unknown".to_owned(), "echo".to_owned()];
    match node
        .query(ask::Kind::Rollouts(RolloutsAsk {
            api_ids,
            assets: Vec::new(),
        }))
        .await
        .ok()?
    {
        answer::Kind::Rollouts(mut report) => report.rollouts.pop(),
        _ => None,
    }
}

/// Waits for exactly this number of requests, and returns the number of waves and whether the edge is in one.
async fn until_counted(node: &Node, requests: u64) -> Outcome<(u32, bool)> {
    eventually("counts", || async {
        let counts = counts(node).await?;
        let measures = counts.measures?;
        let found = (counts.deployment, measures.requests, measures.latency_count);
        (found == (2, requests, requests)).then_some((counts.waves, counts.is_in_wave))
    })
    .await
}

/// Waits until the edge's newest report rejects this number of objects, and returns them.
async fn until_rejected(node: &Node, count: usize) -> Outcome<Vec<RejectedObject>> {
    eventually("rejections", || async {
        let newest = node
            .reports()
            .into_iter()
            .rev()
            .find_map(|report| match report {
                Report::Nacked { objects, .. } => Some(objects),
                _ => None,
            });
        newest.filter(|objects| objects.len() == count)
    })
    .await
}

fn is_stopping(node: &Node) -> bool {
    let newest = node
        .reports()
        .into_iter()
        .rev()
        .find_map(|report| match report {
            Report::Alive { is_stopping, .. } => Some(is_stopping),
            _ => None,
        });
    newest == Some(true)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edge_serves_and_counts_the_version_of_its_wave() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = start(&directory, &node).await?;
    put_candidate(&node, delay(1)).await?;
    publish_waves(&node, &edge, &["us"]).await?;
    assert_eq!(until_counted(&node, 0).await?, (1, false));
    assert_eq!(version(&edge).await?, "old");
    until_counted(&node, 1).await?;

    publish_waves(&node, &edge, &["us", "EU"]).await?;
    assert_eq!(until_counted(&node, 0).await?, (2, true));
    assert_eq!(version(&edge).await?, "new");
    until_counted(&node, 1).await?;
    // Other changes leave the counts as they are.
    node.view_signer(|signer| signer.put_api("second", "/second", "http://127.0.0.1:1"))?;
    publish(&node, &edge).await?;
    assert_eq!(version(&edge).await?, "new");
    until_counted(&node, 2).await?;

    assert!(!is_stopping(&node));
    assert!(edge.terminate().await?);
    assert!(is_stopping(&node), "the node knows before the process ends");
    let edge = start(&directory, &node).await?;
    assert_eq!(version(&edge).await?, "new");

    end(&node, &edge, false).await?;
    assert_eq!(version(&edge).await?, "old");
    assert_eq!(counts(&node).await, None);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_edge_rejects_the_candidate_that_it_ran_and_no_other() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = start(&directory, &node).await?;
    let hash = put_candidate(&node, delay(1)).await?;
    publish_waves(&node, &edge, &["us"]).await?;
    edge.kill().await?;
    let mut edge = start(&directory, &node).await?;
    publish_waves(&node, &edge, &["us", "eu"]).await?;
    assert_eq!(version(&edge).await?, "new");

    for _ in 0..2 {
        edge.kill().await?;
        edge = start(&directory, &node).await?;
        assert_eq!(version(&edge).await?, "old");
    }
    let rejected = until_rejected(&node, 1).await?.remove(0);
    let found = (&*rejected.kind, &*rejected.code, rejected.object_hash);
    assert_eq!(found, (CANDIDATE_KIND, "CRASHED", hash));

    // A candidate that runs from the cache counts too.
    put_candidate(&node, delay(2)).await?;
    publish(&node, &edge).await?;
    until_rejected(&node, 0).await?;
    assert!(edge.terminate().await?);
    let edge = start(&directory, &node).await?;
    assert_eq!(version(&edge).await?, "new");
    edge.kill().await?;
    let edge = start(&directory, &node).await?;
    assert_eq!(version(&edge).await?, "old");

    put_candidate(&node, delay(3)).await?;
    publish(&node, &edge).await?;
    end(&node, &edge, true).await?;
    edge.kill().await?;
    assert_eq!(version(&start(&directory, &node).await?).await?, "new");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rejected_candidate_leaves_the_old_version_serving() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = start(&directory, &node).await?;
    let step = json!({"name": "new", "enabled": true, "policy": "of-a-newer-release"});
    let hash = put_candidate(&node, step).await?;
    publish_waves(&node, &edge, &["eu"]).await?;
    assert_eq!(version(&edge).await?, "old");
    let rejected = until_rejected(&node, 1).await?.remove(0);
    let found = (
        &*rejected.kind,
        rejected.object_hash,
        rejected.kept_deployment,
    );
    assert_eq!(found, (CANDIDATE_KIND, hash, None));
    assert!(
        rejected.message.contains("of-a-newer-release"),
        "{rejected:?}"
    );

    edge.kill().await?;
    let edge = start(&directory, &node).await?;
    assert_eq!(version(&edge).await?, "old");
    edge.kill().await?;
    std::fs::remove_dir_all(directory.path().join("edge/cache"))?;
    let edge = start(&directory, &node).await?;
    assert_eq!(version(&edge).await?, "old");
    publish_waves(&node, &edge, &["eu", "us"]).await?;
    assert_eq!(version(&edge).await?, "old");
    end(&node, &edge, false).await?;
    until_rejected(&node, 0).await?;
    for report in node.reports() {
        if let Report::Nacked { objects, .. } = report {
            assert!(objects.iter().all(|one| *one == rejected), "{objects:?}");
        }
    }
    Ok(())
}
