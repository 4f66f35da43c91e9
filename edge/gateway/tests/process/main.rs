//! The edge binary against a node with real TLS: it gets a view, serves it, survives without any
//! node, and believes nothing that is not signed.

mod cache;
mod certificates;
mod client_certificates;
mod limits;
mod settings;
mod soak;
mod support;

use support::{Outcome, author::Author, edge::Edge, eventually, node::Node, upstream};
use tempfile::TempDir;
use tidegate_sync::node::Report;

/// A node that published one API, and the directory of an edge that trusts it.
async fn published() -> Outcome<(TempDir, Node)> {
    let directory = TempDir::new()?;
    let mut author = Author::new()?;
    author.put_api("echo", "/echo", &upstream::start().await?)?;
    author.publish()?;
    let node = Node::start(author, directory.path()).await?;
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
    node.author(|author| -> Outcome {
        author.put_api("second", "/second", &upstream)?;
        author.publish()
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
async fn what_an_edge_cannot_use_stays_as_it_was_also_after_a_restart() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let mut edge = Edge::start(directory.path(), node.address).await?;
    edge.until_ready().await?;
    let upstream = upstream::start().await?;
    let step = serde_json::json!({"name": "new", "enabled": true, "policy": "of-a-newer-release"});
    let flows = serde_json::json!([{"name": "new", "enabled": true, "request": [step]}]);
    node.author(|author| -> Outcome {
        author.put_api_in("echo", "/moved", &upstream, &flows)?;
        author.put_api("second", "/second", &upstream)?;
        author.publish()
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

    node.author(|author| -> Outcome {
        author.put_api("echo", "/moved", &upstream)?;
        author.publish()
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
    node.author(|author| -> Outcome {
        author.put_api("evil", "/evil", "http://127.0.0.1:1")?;
        author.forge()
    })?;
    eventually("alarm", || async {
        let node = edge.node().await.ok()?;
        node["alarms"]["SIGNATURE"].as_u64()
    })
    .await?;
    let facts = edge.node().await?;
    assert_eq!(facts["active"]["revision"], 1);
    assert_serves(&edge).await?;
    let (_, metrics) = edge.technical("/metrics").await?;
    assert!(metrics.contains("tidegate_edge_sync_refusals_total{code=\"SIGNATURE\"} 1"));
    assert!(metrics.contains("tidegate_edge_sync_full_transfers_total{reason=\"new\"} 1"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edge_that_never_got_a_view_is_alive_but_not_ready() -> Outcome {
    install_provider();
    let directory = TempDir::new()?;
    let node = Node::start(Author::new()?, directory.path()).await?;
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
async fn an_edge_that_leaves_serves_until_load_balancers_have_noticed() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let settings = ["--drain-delay", "1h"];
    let edge = Edge::start_with(directory.path(), node.address, &settings).await?;
    edge.until_ready().await?;
    edge.ask_to_stop()?;
    eventually("the edge to say that it leaves", || async {
        let answer = edge.technical("/health/ready").await.ok()?;
        (answer.0 == 503).then_some(())
    })
    .await?;
    assert_serves(&edge).await?;
    edge.kill().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limits_of_clients_are_those_of_the_settings() -> Outcome {
    install_provider();
    let directory = TempDir::new()?;
    let mut author = Author::new()?;
    author.put_api("echo", "/echo", &upstream::start().await?)?;
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    author.put_api("slow", "/slow", &format!("http://{}", silent.local_addr()?))?;
    author.publish()?;
    let node = Node::start(author, directory.path()).await?;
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
async fn an_edge_that_dies_of_a_version_again_and_again_goes_on_with_what_it_had() -> Outcome {
    install_provider();
    let (directory, node) = published().await?;
    let start = async |probation: &str| {
        Edge::start_with(directory.path(), node.address, &["--probation", probation]).await
    };
    let edge = start("100ms").await?;
    eventually("proof", || async {
        (edge.node().await.ok()?["provenRevision"] == 1).then_some(())
    })
    .await?;
    assert!(edge.terminate().await?);

    let edge = start("1h").await?;
    edge.until_ready().await?;
    let upstream = upstream::start().await?;
    node.author(|author| -> Outcome {
        author.put_api("echo", "/deadly", &upstream)?;
        author.put_api("new", "/new", &upstream)?;
        author.publish()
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
    let told = || {
        node.reports().into_iter().find_map(|report| match report {
            Report::Nacked { objects, .. } if !objects.is_empty() => Some(objects),
            _ => None,
        })
    };
    let refused = eventually("refusals", || async { told() }).await?;
    assert_eq!(refused.len(), 2);
    assert!(refused.iter().all(|object| object.code == "CRASH_LOOP"));

    node.author(|author| -> Outcome {
        author.put_api("echo", "/mended", &upstream)?;
        author.publish()
    })?;
    edge.until_revision(3).await?;
    assert_eq!(edge.get("/mended").await?.0, 200);
    Ok(())
}
