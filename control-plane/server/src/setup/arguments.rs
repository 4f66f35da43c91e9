//! The settings of the job, and the names that follow from them.

use std::time::Duration;

pub(super) const GRPC_PORT: u16 = 7400;
const RAFT_PORT: u16 = 7401;

/// Settings of `tidegate-control setup`.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct SetupArguments {
    /// Prefix of the StatefulSet NAME-control, and of the Secrets with the keys
    #[arg(long)]
    pub name: String,
    /// The nodes advertise POD.DOMAIN
    #[arg(long)]
    pub domain: String,
    /// Number of pods of the StatefulSet
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=64))]
    pub replicas: u8,
    /// How many of the first pods vote; the others are learners
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(0..=5))]
    pub voters: u8,
    /// A node of an existing cluster, which the pods join instead of forming one
    #[arg(long, value_name = "HOST:PORT")]
    pub server: Option<String>,
    /// Secret for the join bundle of nodes
    #[arg(long, value_name = "NAME")]
    pub node_secret: String,
    /// Secret for the join bundle of edges
    #[arg(long, value_name = "NAME")]
    pub edge_secret: Option<String>,
    /// What follows the name of the pod in the names of those edges
    #[arg(long, value_name = "TEXT")]
    pub edge_suffix: Option<String>,
    /// Allows those edges to relay
    #[arg(long)]
    pub relays: bool,
    /// Secret for the viewer token of Prometheus
    #[arg(long, value_name = "NAME")]
    pub metrics_secret: Option<String>,
    /// Secret for the admin token of the backup job
    #[arg(long, value_name = "NAME")]
    pub backup_secret: Option<String>,
    /// Keeps a token for the Gateway API controller of this sharding tag
    #[arg(long, value_name = "TAG")]
    pub gateway_tag: Option<String>,
    /// Environment of that controller
    #[arg(long, value_name = "NAME", requires = "gateway_tag")]
    pub gateway_environment: Option<String>,
    /// Also writes the root key of a new cluster to the first pod
    #[arg(long)]
    pub copy_root_key: bool,
    /// How long to retry before failing
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = humantime::parse_duration)]
    pub timeout: Duration,
}

impl SetupArguments {
    pub(super) fn stateful_set(&self) -> String {
        format!("{}-control", self.name)
    }

    pub(super) fn admin_secret(&self) -> String {
        format!("{}-admin", self.name)
    }

    pub(super) fn gateway_secret(&self) -> String {
        format!("{}-gateway-controller", self.name)
    }

    pub(super) fn root_key_secret(&self) -> String {
        format!("{}-root-key", self.name)
    }

    pub(super) fn cluster_key_secret(&self) -> String {
        format!("{}-cluster-key", self.name)
    }

    /// Returns the Secret that the manual steps create for `edge`, `metrics` or `backup`.
    pub(super) fn manual_secret(&self, suffix: &str) -> String {
        format!("{}-{suffix}", self.name)
    }

    /// Returns the host that a pod advertises.
    pub(super) fn host(&self, ordinal: u8) -> String {
        format!("{}-{ordinal}.{}", self.stateful_set(), self.domain)
    }

    pub(super) fn raft_address(&self, ordinal: u8) -> String {
        format!("{}:{RAFT_PORT}", self.host(ordinal))
    }

    /// Returns the gRPC addresses of the pods inside Kubernetes, which need no load balancer.
    pub(super) fn pod_addresses(&self, namespace: &str) -> Vec<String> {
        let set = self.stateful_set();
        (0..self.replicas)
            .map(|ordinal| format!("{set}-{ordinal}.{set}.{namespace}.svc:{GRPC_PORT}"))
            .collect()
    }
}
