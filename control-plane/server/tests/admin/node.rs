//! A node as a process: watches, crash and restart, health and settings.

use std::process::Command;

use tidegate_proto::admin::v1::{
    BackupRequest, ExportApiRequest, GetStatusRequest, WatchRequest, backup_part,
    watch_event::Operation,
};
use tidegate_testkit::TEST_TIMEOUT;
use tonic::Code;

use crate::{
    api, deploy,
    support::{Node, apply, definition},
};

#[tokio::test]
async fn watch_resumes_from_revision() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let before = admin
        .cluster
        .get_status(GetStatusRequest {})
        .await
        .unwrap()
        .into_inner()
        .revision;
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    let request = WatchRequest {
        after_revision: before,
        ..WatchRequest::default()
    };
    let mut events = admin.watch.watch(request).await.unwrap().into_inner();
    let first = tokio::time::timeout(TEST_TIMEOUT, events.message())
        .await
        .unwrap();
    let first = first.unwrap().unwrap();
    assert_eq!(
        (first.operation(), first.kind.as_str()),
        (Operation::Put, "api")
    );
    assert!(first.revision > before);
    assert_eq!(first.actor, "admin");
    let wrong = WatchRequest {
        kind: "nothing".to_owned(),
        ..WatchRequest::default()
    };
    let rejection = admin.watch.watch(wrong).await.unwrap_err();
    assert_eq!(rejection.code(), Code::InvalidArgument);
    let from_another_life = WatchRequest {
        after_revision: first.revision + 1_000_000,
        ..WatchRequest::default()
    };
    let rejection = admin.watch.watch(from_another_life).await.unwrap_err();
    assert_eq!(rejection.code(), Code::OutOfRange);
}

#[tokio::test]
async fn acknowledged_writes_survive_kill() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    let before = admin.apis.get_api(api("Echo")).await.unwrap().into_inner();
    node.kill().unwrap();

    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let after = admin.apis.get_api(api("Echo")).await.unwrap().into_inner();
    assert_eq!(before, after);
    let request = ExportApiRequest {
        api: "Echo".to_owned(),
        ..ExportApiRequest::default()
    };
    let exported = admin.apis.export_api(request).await.unwrap().into_inner();
    assert_eq!(exported.file_name, "echo-1.0.yaml");
    let text = String::from_utf8(exported.content.to_vec()).unwrap();
    assert!(text.contains("/echo"), "{text}");
    drop(admin);
    assert!(node.stop().unwrap());
}

#[tokio::test]
async fn full_disk_rejects_writes_but_serves_reads() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    assert!(node.stop().unwrap());

    let more_than_any_disk = ["--disk-reserve-mib", "1000000000000"];
    let node = Node::start_with(directory.path(), &more_than_any_disk).unwrap();
    let mut admin = node.admin().await.unwrap();
    admin.apis.get_api(api("Echo")).await.unwrap();
    let rejection = admin
        .apis
        .deploy_api(deploy("Echo", "full"))
        .await
        .unwrap_err();
    assert_eq!(rejection.code(), Code::ResourceExhausted, "{rejection}");
    let location = directory.path().display().to_string();
    assert!(rejection.message().contains(&location), "{rejection}");
    assert!(
        rejection.message().contains("free some space"),
        "{rejection}"
    );
}

#[tokio::test]
async fn backups_can_run_back_to_back() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    for _ in 0..50 {
        let parts = admin.cluster.backup(BackupRequest::default());
        let mut parts = parts.await.unwrap().into_inner();
        while let Some(part) = parts.message().await.unwrap() {
            // The last part, before the stream has closed.
            if let Some(backup_part::Kind::Index(_)) = part.kind {
                break;
            }
        }
    }
}

#[tokio::test]
async fn health_and_reflection_need_no_token() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let channel = node.channel().await.unwrap();
    let mut health = tonic_health::pb::health_client::HealthClient::new(channel.clone());
    let request = tonic_health::pb::HealthCheckRequest::default();
    let mut responses = health.watch(request).await.unwrap().into_inner();
    // Healthy once the node is the leader.
    let serving = tonic_health::pb::health_check_response::ServingStatus::Serving;
    while responses.message().await.unwrap().unwrap().status() != serving {}
    use tonic_reflection::pb::v1::{
        ServerReflectionRequest, server_reflection_client::ServerReflectionClient,
        server_reflection_request::MessageRequest, server_reflection_response::MessageResponse,
    };
    let request = ServerReflectionRequest {
        message_request: Some(MessageRequest::ListServices(String::new())),
        ..ServerReflectionRequest::default()
    };
    let mut reflection = ServerReflectionClient::new(channel);
    let responses = reflection
        .server_reflection_info(tokio_stream::once(request))
        .await
        .unwrap();
    let response = responses.into_inner().message().await.unwrap().unwrap();
    let Some(MessageResponse::ListServicesResponse(list)) = response.message_response else {
        panic!("{response:?}")
    };
    let names: Vec<&str> = list
        .service
        .iter()
        .map(|service| service.name.as_str())
        .collect();
    assert!(names.contains(&"tidegate.admin.v1.ApiService"), "{names:?}");
}

#[tokio::test]
async fn wildcard_bootstrap_requires_advertise() {
    let directory = tempfile::tempdir().unwrap();
    let everywhere = "0.0.0.0:0";
    let output = Command::new(env!("CARGO_BIN_EXE_tidegate-control"))
        .args(["--bootstrap", "--grpc", everywhere, "--raft", everywhere])
        .args(["--rest", "127.0.0.1:0", "--parent-bound", "--data-dir"])
        .arg(directory.path())
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{errors}");
    assert!(errors.contains("--advertise"), "{errors}");

    let advertised = ["--advertise", "node-1.example.com"];
    let node = Node::start_on(everywhere, directory.path(), &advertised).unwrap();
    let mut admin = node.admin().await.unwrap();
    let status = admin.cluster.get_status(GetStatusRequest {}).await.unwrap();
    let member = status.into_inner().members.remove(0);
    for address in [member.grpc_address, member.raft_address] {
        assert!(address.starts_with("node-1.example.com:"), "{address}");
    }
}

#[test]
fn check_config_prints_settings_and_rejects_invalid() {
    let run = |arguments: &[&str]| {
        Command::new(env!("CARGO_BIN_EXE_tidegate-control"))
            .args(arguments)
            .env("TIDEGATE_NODE_ID", "4")
            .output()
            .unwrap()
    };
    let output = run(&["--check-config", "--grpc", "127.0.0.1:9999"]);
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success());
    assert!(
        text.contains("node-id = 4") && text.contains("127.0.0.1:9999"),
        "{text}"
    );
    assert!(
        !run(&["--check-config", "--cluster-id", "a b"])
            .status
            .success()
    );
}

#[test]
fn check_config_prints_a_settings_file() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let check = |settings: &[u8]| {
        std::fs::write(&file, settings).unwrap();
        let output = Command::new(env!("CARGO_BIN_EXE_tidegate-control"))
            .args(["--check-config", "--config"])
            .arg(file.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let shown = check(b"certificate-lifetime = '7m'");
    assert!(shown.contains("certificate-lifetime = \"7m\""), "{shown}");
    assert_eq!(check(shown.as_bytes()), shown);
}

#[test]
fn a_renamed_variable_is_rejected() {
    let output = Command::new(env!("CARGO_BIN_EXE_tidegate-control"))
        .arg("--check-config")
        .env("TIDEGATE_CERTIFICATE_LIFE", "7m")
        .output()
        .unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success(), "{error}");
    assert!(error.contains("TIDEGATE_CERTIFICATE_LIFETIME"), "{error}");
}

#[test]
fn node_without_cluster_exits_cleanly() {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_tidegate-control"))
        .args([
            "--grpc",
            "127.0.0.1:0",
            "--raft",
            "127.0.0.1:0",
            "--parent-bound",
        ])
        .arg("--data-dir")
        .arg(directory.path())
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    // Consensus was running: dropped without a shutdown it would have aborted the process.
    assert_eq!(output.status.code(), Some(1), "{errors}");
    assert!(errors.contains("--bootstrap"), "{errors}");
}
