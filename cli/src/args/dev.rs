//! Options of `tidegate dev`.

use std::path::PathBuf;

#[derive(Debug, Clone, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own")]
pub(crate) struct DevArgs {
    /// Number of control-plane nodes: 1, 3 or 5
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = node_count)]
    pub nodes: u8,
    /// Number of edge gateways
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(0..=32))]
    pub edges: u8,
    /// Sharding tags per edge, separated by semicolons, such as "a,!b;c"; an edge without any gets "*"
    #[arg(
        long,
        value_name = "TAGS",
        default_value = "",
        hide_default_value = true
    )]
    pub edge_tags: String,
    /// TOML file with more settings for every edge; those that this command sets, such as addresses, are ignored
    #[arg(long, value_name = "FILE")]
    pub edge_config: Option<PathBuf>,
    /// TOML file with more settings for every control-plane node, like --edge-config
    #[arg(long, value_name = "FILE")]
    pub control_config: Option<PathBuf>,
    /// Data directory; its state is kept across restarts
    #[arg(
        long,
        value_name = "DIR",
        env = "TIDEGATE_DEV_DATA_DIR",
        hide_env_values = true
    )]
    pub data_dir: Option<PathBuf>,
    /// Use a temporary data directory and remove it on exit
    #[arg(long, conflicts_with = "data_dir")]
    pub ephemeral: bool,
    /// Do not deploy the sample APIs, and send them no requests
    #[arg(long)]
    pub no_sample: bool,
    /// Make the edges reachable from other machines, or from outside the container
    #[arg(long)]
    pub expose: bool,
    /// Make the console reachable from outside the container; it has no TLS, so publish its port on
    /// 127.0.0.1 only
    #[arg(long)]
    pub expose_console: bool,
    /// Use free ports instead of the defaults; they are listed in endpoints.json in the data
    /// directory
    #[arg(long)]
    pub free_ports: bool,
    /// Exit when the parent process exits
    #[arg(long, hide = true)]
    pub parent_bound: bool,
}

fn node_count(text: &str) -> Result<u8, String> {
    match text {
        "1" => Ok(1),
        "3" => Ok(3),
        "5" => Ok(5),
        _ => Err("expected 1, 3 or 5".to_owned()),
    }
}
