//! One node of the Tidegate control plane.

mod admin;
mod bootstrap;
mod config;
mod health;
mod join_client;
mod metrics;
mod node;
mod peer_service;
mod ports;
mod recovery;
mod setup;
mod startup;

use std::{
    io::{self, Write as _},
    path::PathBuf,
    process::ExitCode,
};

use anyhow::Context as _;
use clap::Parser as _;
use tidegate_telemetry::{LogFormat, output};
use tokio::runtime::{Builder, Runtime};

use self::config::{Config, RawConfig};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Open files needed by a node: up to a thousand for each of its two databases, plus one per edge.
const FILES_MIN: u64 = 4_096;
/// Default log filter. openraft logs every state change at `info`, and every message to a member
/// that is down at `warn`: a million lines a day.
const LOG_FILTER: &str = "info,openraft=warn,openraft::core::heartbeat=error,openraft::replication=error,\
                          openraft::engine::handler::replication_handler=error";

/// Runs one node of the Tidegate control plane.
#[derive(Debug, clap::Parser)]
#[command(
    name = "tidegate-control",
    version = tidegate_version::VERSION,
    args_conflicts_with_subcommands = true,
    after_help = "To create a cluster: tidegate-control --bootstrap\nTo see all settings in effect, with \
     defaults: tidegate-control --check-config\nTo log more: TIDEGATE_LOG=debug in the \
     environment"
)]
struct Arguments {
    #[command(subcommand)]
    task: Option<Task>,
    #[command(flatten)]
    settings: RawConfig,
    /// TOML file with the same settings; flags and environment variables override it.
    #[arg(long, env = "TIDEGATE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Prints the effective settings, without secrets, and exits.
    #[arg(long)]
    check_config: bool,
    /// Exits when the parent process exits.
    #[arg(long, hide = true)]
    parent_bound: bool,
}

/// Subcommands that run instead of a node.
#[derive(Debug, clap::Subcommand)]
enum Task {
    /// Turns a node's data directory into a single-node cluster after the other voters are
    /// permanently lost
    Recover(Box<recovery::RecoverArguments>),
    /// Creates a single-node cluster from a backup, in an empty data directory
    Restore(Box<recovery::RestoreArguments>),
    /// Forms a cluster from the pods of a Helm release, and keeps its keys and tokens in Secrets
    Setup(Box<setup::SetupArguments>),
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let code = match start(arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            output::write_stderr(format!("tidegate-control: {error:#}\n"));
            ExitCode::FAILURE
        }
    };
    output::flush();
    code
}

fn start(arguments: Arguments) -> anyhow::Result<()> {
    tidegate_input::reject_renamed_variables()?;
    if let Some(task) = arguments.task {
        return run_task(task);
    }
    let raw = config::merge(arguments.settings.clone(), arguments.config.as_deref())?;
    let config = Config::resolve(raw.clone())?;
    if arguments.check_config {
        let settings = config
            .describe(&raw)
            .context("cannot serialise the settings")?;
        return io::stdout()
            .lock()
            .write_all(settings.as_bytes())
            .context("cannot print the settings");
    }
    if arguments.parent_bound {
        nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGTERM)
            .context("cannot bind this process to its parent")?;
    }
    tidegate_telemetry::init(config.log_format, LOG_FILTER)?;
    let (running, flags, file) = (config.clone(), arguments.settings, arguments.config);
    tidegate_telemetry::reload::on_hangup(move || running.reload(&flags, file.as_deref()))
        .context("cannot listen for signals")?;
    tidegate_telemetry::open_files::raise_limit(FILES_MIN);
    disable_huge_pages();
    runtime()?.block_on(startup::run(config))
}

/// The allocator asks for huge pages, and each thread leaves several of them mostly unused.
fn disable_huge_pages() {
    if let Err(error) = nix::sys::prctl::set_thp_disable(true) {
        tracing::debug!(%error, "cannot disable transparent huge pages");
    }
}

fn run_task(task: Task) -> anyhow::Result<()> {
    match task {
        Task::Recover(arguments) => run_job(recovery::recover(*arguments)),
        Task::Setup(arguments) => run_job(setup::run(*arguments)),
        Task::Restore(arguments) => run_job(recovery::restore(*arguments)),
    }
}

fn run_job(job: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    tidegate_telemetry::init(LogFormat::default(), "warn,tidegate_control::setup=info")?;
    runtime()?.block_on(job)
}

fn runtime() -> anyhow::Result<Runtime> {
    // An error only means that a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn command_line_is_valid() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn rejects_bare_port() {
        let parsed = Arguments::try_parse_from(["tidegate-control", "--grpc", "7400"]);
        let rejection = parsed.unwrap_err().to_string();
        assert!(rejection.contains("such as 127.0.0.1:7400"), "{rejection}");
    }

    #[test]
    fn the_reference_page_is_current() -> anyhow::Result<()> {
        let introduction = "# Settings of nodes\n\nThis page lists every setting of [a node](../concepts/control-plane.md). A setting can be a flag, a variable, or a key of the TOML file\n\
        of `--config`, in that order of precedence. The key is the name of the flag.";
        let settings = RawConfig {
            data_dir: Some("DATA-DIR".into()),
            ..RawConfig::default()
        };
        let mut defaults = serde_json::to_value(settings.with_defaults())?;
        defaults["data-dir"].take();
        // Its description has it in days.
        defaults["audit-retention"].take();
        tidegate_testkit::reference::check(
            "node-settings",
            introduction,
            Arguments::command(),
            &defaults,
        )
    }
}
