//! Compiles the .proto files with a pure-Rust compiler, so that a build needs no `protoc`.

use std::{env, error::Error, fs, path::PathBuf};

use prost::Message as _;

const FILES: &[&str] = &[
    "tidegate/admin/v1/address.proto",
    "tidegate/admin/v1/alert.proto",
    "tidegate/admin/v1/analytics.proto",
    "tidegate/admin/v1/api.proto",
    "tidegate/admin/v1/application.proto",
    "tidegate/admin/v1/asset.proto",
    "tidegate/admin/v1/audit.proto",
    "tidegate/admin/v1/automation.proto",
    "tidegate/admin/v1/broadcast.proto",
    "tidegate/admin/v1/catalog.proto",
    "tidegate/admin/v1/certificate.proto",
    "tidegate/admin/v1/cluster.proto",
    "tidegate/admin/v1/debug.proto",
    "tidegate/admin/v1/edge.proto",
    "tidegate/admin/v1/environment.proto",
    "tidegate/admin/v1/gateway.proto",
    "tidegate/admin/v1/health.proto",
    "tidegate/admin/v1/impact.proto",
    "tidegate/admin/v1/login.proto",
    "tidegate/admin/v1/media.proto",
    "tidegate/admin/v1/member.proto",
    "tidegate/admin/v1/migration.proto",
    "tidegate/admin/v1/notifier.proto",
    "tidegate/admin/v1/page.proto",
    "tidegate/admin/v1/quota.proto",
    "tidegate/admin/v1/recovery.proto",
    "tidegate/admin/v1/resource.proto",
    "tidegate/admin/v1/review.proto",
    "tidegate/admin/v1/rollout.proto",
    "tidegate/admin/v1/score.proto",
    "tidegate/admin/v1/subscription.proto",
    "tidegate/admin/v1/token.proto",
    "tidegate/admin/v1/user.proto",
    "tidegate/admin/v1/watch.proto",
    "tidegate/admin/v1/webhook.proto",
    "tidegate/analytics/v1/ingest.proto",
    "tidegate/analytics/v1/peer.proto",
    "tidegate/analytics/v1/records.proto",
    "tidegate/join/v1/join.proto",
    "tidegate/portal/v1/account.proto",
    "tidegate/portal/v1/catalogue.proto",
    "tidegate/portal/v1/consumer.proto",
    "tidegate/portal/v1/inbox.proto",
    "tidegate/quota/v1/quota.proto",
    "tidegate/raft/v1/raft.proto",
    "tidegate/report/v1/endpoints.proto",
    "tidegate/report/v1/health.proto",
    "tidegate/report/v1/kafka.proto",
    "tidegate/report/v1/rollouts.proto",
    "tidegate/report/v1/secrets.proto",
    "tidegate/report/v1/trace.proto",
    "tidegate/report/v1/webhooks.proto",
    "tidegate/sync/v1/sync.proto",
];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=tidegate");
    let descriptors = protox::compile(FILES, ["."])?;
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    fs::write(out_dir.join("tidegate.bin"), descriptors.encode_to_vec())?;
    tonic_prost_build::configure()
        .bytes(".")
        // Boxed because they are by far the largest variants.
        .boxed(".tidegate.sync.v1.DebugResult.kind.trace")
        .boxed(".tidegate.sync.v1.RelayedEdge.kind.hello")
        .build_transport(false)
        .compile_fds(descriptors)?;
    Ok(())
}
