//! Tests of the edge binary against a node with real TLS: it receives a view, serves it, survives
//! without any node, and trusts only signed data.

mod analytics;
mod cache;
mod certificates;
mod client_certificates;
mod gateways;
mod health;
mod limits;
mod rollouts;
mod scripts;
mod settings;
mod soak;
mod support;
mod withdrawal;

use support::{Outcome, edge::Edge, eventually, node::Node, upstream, view_signer::ViewSigner};
use tempfile::TempDir;
use tidegate_sync::node::Report;

/// A node that published one API, and the directory of an edge that trusts it.
async fn published() -> Outcome<(TempDir, Node)> {
    let directory = TempDir::new()?;
    let mut view_signer = ViewSigner::new()?;
    view_signer.put_api("echo", "/echo", &upstream::start().await?)?;
    view_signer.publish()?;
    let node = Node::start(view_signer, directory.path()).await?;
    Ok((directory, node))
}

fn install_provider() {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
}

async fn assert_serves(edge: &Edge) -> Outcome {
    let (status, body) = edge.get("/echo").await?;
    assert_eq!(status, 200);
    assert!(body.contains(upstream::BODY), "{body}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_edge_gets_its_view_and_follows_changes() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = Edge::start(directory.path(), node.address).await?;
    edge.until_ready().await?;
    assert_serves(&edge).await?;

    let upstream = upstream::start().await?;
    node.view_signer(|view_signer| -> Outcome {
        view_signer.put_api("second", "/second", &upstream)?;
        view_signer.publish()
    })?;
    edge.until_revision(2).await?;
    let (_, apis) = edge.technical("/_node/apis").await?;
    assert!(apis.contains("second"), "{apis}");
    let reported = || {
        node.reports()
            .iter()
            .any(|report| matches!(report, Report::Active(position) if position.revision == 2))
    };
    eventually("report", || async { reported().then_some(()) }).await?;
    assert!(edge.terminate().await?, "a drained edge ends well");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_edge_serves_from_its_cache_without_a_control_plane() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = Edge::start(directory.path(), node.address).await?;
    edge.until_ready().await?;
    let address = node.address;
    drop(node);
    edge.kill().await?;

    let edge = Edge::start(directory.path(), address).await?;
    let (status, _) = edge.technical("/health/ready").await?;
    assert_eq!(status, 200, "ready at once, from the cache");
    assert_serves(&edge).await?;
    assert_eq!(edge.node().await?["connected"], false);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_object_keeps_last_known_good_across_restart() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let mut edge = Edge::start(directory.path(), node.address).await?;
    edge.until_ready().await?;
    let upstream = upstream::start().await?;
    let step = serde_json::json!({"name": "new", "enabled": true, "policy": "of-a-newer-release"});
    let flows = serde_json::json!([{"name": "new", "enabled": true, "request": [step]}]);
    node.view_signer(|view_signer| -> Outcome {
        view_signer.put_api_in("echo", "/moved", &upstream, &flows)?;
        view_signer.put_api("second", "/second", &upstream)?;
        view_signer.publish()
    })?;
    edge.until_revision(2).await?;
    for _ in 0..2 {
        assert_serves(&edge).await?;
        assert_eq!(edge.get("/moved").await?.0, 404);
        assert_eq!(edge.get("/second").await?.0, 200);
        edge.kill().await?;
        edge = Edge::start(directory.path(), node.address).await?;
    }
    assert_serves(&edge).await?;

    node.view_signer(|view_signer| -> Outcome {
        view_signer.put_api("echo", "/moved", &upstream)?;
        view_signer.publish()
    })?;
    edge.until_revision(3).await?;
    assert_eq!(edge.get("/moved").await?.0, 200);
    assert_eq!(edge.get("/echo").await?.0, 404);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forged_view_never_becomes_active() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let edge = Edge::start(directory.path(), node.address).await?;
    edge.until_ready().await?;
    node.view_signer(|view_signer| -> Outcome {
        view_signer.put_api("evil", "/evil", "http://127.0.0.1:1")?;
        view_signer.forge()
    })?;
    eventually("alarm", || async {
        let node = edge.node().await.ok()?;
        node["alarms"]["SIGNATURE"].as_u64()
    })
    .await?;
    let node_info = edge.node().await?;
    assert_eq!(node_info["active"]["revision"], 1);
    assert_serves(&edge).await?;
    let (_, metrics) = edge.technical("/metrics").await?;
    assert!(metrics.contains("tidegate_edge_sync_rejections_total{code=\"SIGNATURE\"} 1"));
    assert!(metrics.contains("tidegate_edge_sync_full_transfers_total{reason=\"new\"} 1"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edge_that_never_got_a_view_is_alive_but_not_ready() -> Outcome {
    install_provider();
    let directory = TempDir::new()?;
    let node = Node::start(ViewSigner::new()?, directory.path()).await?;
    let edge = Edge::start(directory.path(), node.address).await?;
    eventually("connection", || async {
        (edge.node().await.ok()?["connected"] == true).then_some(())
    })
    .await?;
    assert_eq!(edge.technical("/health/live").await?.0, 200);
    assert_eq!(edge.technical("/health/ready").await?.0, 503);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_edge_serves_during_drain_delay() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let settings = ["--drain-delay", "1h"];
    let edge = Edge::start_with(directory.path(), node.address, &settings).await?;
    edge.until_ready().await?;
    edge.send_sigterm()?;
    eventually("the edge to say that it leaves", || async {
        let response = edge.technical("/health/ready").await.ok()?;
        (response.0 == 503).then_some(())
    })
    .await?;
    assert_serves(&edge).await?;
    let is_stopping = |report: &Report| {
        matches!(
            report,
            Report::Alive {
                is_stopping: true,
                ..
            }
        )
    };
    eventually("heartbeat", || async {
        node.reports().iter().any(is_stopping).then_some(())
    })
    .await?;
    edge.kill().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn applies_configured_client_limits() -> Outcome {
    install_provider();
    let directory = TempDir::new()?;
    let mut view_signer = ViewSigner::new()?;
    view_signer.put_api("echo", "/echo", &upstream::start().await?)?;
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    view_signer.put_api("slow", "/slow", &format!("http://{}", silent.local_addr()?))?;
    view_signer.publish()?;
    let node = Node::start(view_signer, directory.path()).await?;
    let settings = ["--request-timeout", "3s", "--head-max", "1024"];
    let edge = Edge::start_with(directory.path(), node.address, &settings).await?;
    edge.until_ready().await?;
    assert_serves(&edge).await?;
    assert_eq!(edge.get("/slow").await?.0, 504);
    assert_eq!(
        edge.get(&format!("/echo?{}", "x".repeat(2000))).await?.0,
        431
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn crash_loop_falls_back_to_stable_version() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let start = async |probation: &str| {
        Edge::start_with(
            directory.path(),
            node.address,
            &["--stable-after", probation],
        )
        .await
    };
    let edge = start("100ms").await?;
    eventually("proof", || async {
        (edge.node().await.ok()?["stableRevision"] == 1).then_some(())
    })
    .await?;
    assert!(edge.terminate().await?);

    let edge = start("1h").await?;
    edge.until_ready().await?;
    let upstream = upstream::start().await?;
    node.view_signer(|view_signer| -> Outcome {
        view_signer.put_api("echo", "/deadly", &upstream)?;
        view_signer.put_api("new", "/new", &upstream)?;
        view_signer.publish()
    })?;
    edge.until_revision(2).await?;
    edge.kill().await?;
    for _ in 0..2 {
        let edge = start("1h").await?;
        edge.until_revision(2).await?;
        assert_eq!(edge.get("/deadly").await?.0, 200);
        edge.kill().await?;
    }

    let edge = start("1h").await?;
    edge.until_ready().await?;
    assert_serves(&edge).await?;
    assert_eq!(edge.get("/deadly").await?.0, 404);
    assert_eq!(edge.get("/new").await?.0, 404, "it never ran before");
    assert_eq!(edge.node().await?["alarms"]["CRASH_LOOP"], 1);
    let reported_rejections = || {
        node.reports().into_iter().find_map(|report| match report {
            Report::Nacked { objects, .. } if !objects.is_empty() => Some(objects),
            _ => None,
        })
    };
    let rejected = eventually("rejections", || async { reported_rejections() }).await?;
    assert_eq!(rejected.len(), 2);
    assert!(rejected.iter().all(|object| object.code == "CRASH_LOOP"));

    node.view_signer(|view_signer| -> Outcome {
        view_signer.put_api("echo", "/mended", &upstream)?;
        view_signer.publish()
    })?;
    edge.until_revision(3).await?;
    assert_eq!(edge.get("/mended").await?.0, 200);
    Ok(())
}
