//! What edges and clients can do while some nodes are away.

use std::{fs, process::Command};

use tidegate_proto::admin::v1::{WatchRequest, watch_service_client::WatchServiceClient};
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, free_port, http};
use tokio::time::timeout;
use tonic::{
    Code, Request,
    transport::{Certificate, ClientTlsConfig, Endpoint},
};

use super::extra_node::{ExtraNode, control, restore};
use crate::{definitions::TIDEGATE, edges::fixtures::bundle};

#[test]
fn an_edge_without_its_data_returns_while_a_node_is_away() -> anyhow::Result<()> {
    // A name is free after at most one lifetime.
    let lifetime = [("TIDEGATE_CERTIFICATE_LIFETIME", "6s")];
    let system = System::start_with(
        &TIDEGATE,
        &["--nodes", "3", "--edges", "0", "--no-sample"],
        &lifetime,
    )?;
    let bundle = bundle(&system, "fra", &["--uses", "9"])?;
    let start = || {
        let technical = system.add_edge("fra", &bundle, &[])?.of("technical")?;
        eventually("the edge to be ready", TEST_TIMEOUT, || {
            Ok(http::get(technical, "/health/ready")?.status == 200)
        })
    };
    start()?;
    system.kill("control-3")?;
    system.kill("fra")?;
    fs::remove_dir_all(system.data_dir().join("fra"))?;
    start()
}

#[test]
#[ignore = "waits for the timeouts of a cluster: make peers"]
fn a_watch_ends_when_its_node_has_lost_the_others() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "0", "--no-sample"])?;
    let authorities = Certificate::from_pem(fs::read(system.data_dir().join("pki/ca.pem"))?);
    let endpoint =
        Endpoint::from_shared(format!("https://{}", system.address("control", 0, "grpc")?))?
            .tls_config(ClientTlsConfig::new().ca_certificate(authorities))?;
    let token = fs::read_to_string(system.data_dir().join("admin-token"))?;
    let mut request = Request::new(WatchRequest::default());
    let bearer = format!("Bearer {}", token.trim()).parse()?;
    request.metadata_mut().insert("authorization", bearer);
    tokio::runtime::Runtime::new()?.block_on(async {
        let mut client = WatchServiceClient::new(endpoint.connect().await?);
        let mut events = client.watch(request).await?.into_inner();
        system.kill("control-2")?;
        system.kill("control-3")?;
        let end = async {
            while events.message().await?.is_some() {}
            Ok::<_, tonic::Status>(())
        };
        let code = timeout(TEST_TIMEOUT, end)
            .await?
            .map_err(|status| status.code());
        assert_eq!(code, Err(Code::Unavailable));
        Ok(())
    })
}

#[test]
fn a_restore_at_a_new_address_names_the_missing_edges_and_ends_old_watches() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let path = |name: &str| system.data_dir().join(name).display().to_string();
    let backup = system.json(&["cluster", "backup", "--to", &path("full.backup")])?;
    let lost = (backup["revision"].as_u64().unwrap() + 1).to_string();
    system.kill("control-1")?;

    let ports = (free_port()?, free_port()?);
    let restored = restore(
        &system,
        &[&path("full.backup")],
        &path("control-1/root.key"),
        ports,
    )?;
    let output = String::from_utf8(restored.stdout)?;
    assert!(
        output.contains(&format!(":{}, restart them with it as --control", ports.0)),
        "{output}"
    );
    let node = ExtraNode::start_as(&system, 7, ports)?;
    eventually("the restored node to serve", TEST_TIMEOUT, || {
        Ok(node.run(&system, &["app", "create", "new"])?.code == 0)
    })?;

    let status = node.ok(&system, &["status"])?;
    assert!(
        status.contains("edges are disconnected: edge-1"),
        "{status}"
    );
    let edges = node.ok(&system, &["edges"])?;
    assert!(edges.contains("edge-1"), "{edges}");
    let watch = node.run(&system, &["watch", "--after", &lost])?;
    assert!(watch.code != 0 && watch.stderr.contains(&lost), "{watch:?}");
    Ok(())
}

#[test]
fn a_learner_exits_when_another_is_recovered_without_it() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "0", "--no-sample"])?;
    system.ok(&["cluster", "transfer-leader", "--to", "1"])?;
    for learner in ["2", "3"] {
        system.ok(&["cluster", "demote", learner])?;
    }
    system.kill("control-1")?;
    let survivor = system.kill("control-2")?;
    let settings = survivor
        .arguments()
        .iter()
        .filter(|word| !word.contains("parent-bound"));
    let recovered = Command::new(control())
        .args(["recover", "--force-new-cluster", "--root-key"])
        .arg(system.data_dir().join("control-1/root.key"))
        .args(settings.skip(1))
        .output()?;
    assert!(recovered.status.success(), "{recovered:?}");
    system.restart(&survivor)?;
    eventually("the other learner to stop", TEST_TIMEOUT, || {
        let log = fs::read_to_string(system.data_dir().join("logs/control-3.log"))?;
        Ok(log.contains("recovered without this node") && system.pid("control-3").is_err())
    })
}
