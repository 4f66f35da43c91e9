//! Tidegate edge gateway: serves HTTP according to signed configuration from the control plane.

mod activation;
mod addresses;
mod analytics;
mod budget_totals;
mod cache;
mod cache_retry;
mod certificate_expiry;
mod certificates;
mod config;
mod data_planes;
mod edge_id;
mod export;
mod geoip;
mod job_thread;
mod log_metrics;
mod mark_stable;
mod membership;
mod metric_samples;
mod node_state;
mod objects;
mod query_handlers;
mod quota;
mod relay;
mod routing;
mod sandbox;
mod script_process;
mod secrets;
mod shedding;
mod signals;
mod startup;
mod sync_client;
mod technical;
mod upgrade;
mod wiring;

use std::{
    io::{self, Write as _},
    path::PathBuf,
    process::ExitCode,
};

use anyhow::Context as _;
use clap::Parser as _;
use tidegate_telemetry::{output, reload};
use tidegate_version::{BUILD, VERSION};

use self::{
    config::{Config, RawConfig, SettingSecrets},
    secrets::SecretRuntime,
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs one Tidegate edge gateway.
#[derive(Debug, clap::Parser)]
#[command(
    name = "tidegate-edge",
    version = VERSION,
    after_help = "To join a cluster: tidegate-edge --join FILE, from `tidegate token create --kind edge`\n\
                  To see all settings in effect, with defaults: tidegate-edge --check-config\n\
                  To log more: TIDEGATE_LOG=debug in the environment"
)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a flag")]
struct Arguments {
    #[command(flatten)]
    settings: RawConfig,
    /// TOML file with the same settings; flags and environment variables take precedence.
    #[arg(long, env = "TIDEGATE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Prints the effective settings and exits; secrets are never included.
    #[arg(long)]
    check_config: bool,
    /// Exits when the parent process exits.
    #[arg(long, hide = true)]
    parent_bound: bool,
    /// Runs the scripts of the edge that has started this process.
    #[arg(long, hide = true)]
    script_process: bool,
    /// Runs the cases of `tidegate test`, without settings, ports or a network.
    #[arg(long, hide = true)]
    sandbox: bool,
    /// Prints the version and how this program was compiled, for the reports of benchmarks.
    #[arg(long, hide = true)]
    describe_build: bool,
}

fn main() -> ExitCode {
    // Huge pages double the memory of an idle edge, and keep freed memory resident after an overload. If a sandbox forbids the
    // call, that memory is the only cost.
    let _ = nix::sys::prctl::set_thp_disable(true);
    let code = match start(Arguments::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let error = tidegate_telemetry::masking::masked(format!("{error:#}"));
            output::write_stderr(format!("tidegate-edge: {error}\n"));
            ExitCode::FAILURE
        }
    };
    output::flush();
    code
}

fn start(arguments: Arguments) -> anyhow::Result<()> {
    if arguments.describe_build {
        return writeln!(io::stdout(), "Tidegate {VERSION} ({BUILD})")
            .context("cannot print the build");
    }
    if arguments.script_process {
        return script_process::serve();
    }
    // An error means that a provider is already installed, which is fine.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    if arguments.sandbox {
        return sandbox::serve();
    }
    tidegate_input::reject_renamed_variables()?;
    let raw = config::merge(arguments.settings, arguments.config.as_deref())?;
    if !arguments.check_config {
        tidegate_telemetry::init(config::log_format(&raw)?, "info")?;
        reload::on_hangup(reload::request).context("cannot listen for signals")?;
    }
    if arguments.parent_bound {
        nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGTERM)
            .context("cannot bind this process to its parent")?;
    }
    let runtime = SecretRuntime::start(raw.secret_providers.as_deref().unwrap_or_default())?;
    let (resolved, secrets) = SettingSecrets::resolve(raw.clone(), &runtime.secrets)?;
    let config = Config {
        secrets,
        ..Config::check(&resolved)?
    };
    if arguments.check_config {
        let settings = config::describe(&raw).context("cannot serialise the settings")?;
        return io::stdout()
            .lock()
            .write_all(settings.as_bytes())
            .context("cannot print the settings");
    }
    startup::run(&config, &runtime.secrets)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    #[test]
    fn the_reference_page_is_current() -> anyhow::Result<()> {
        let introduction = "# Settings of edges\n\nThis page lists every setting of [an edge](../concepts/edges.md). A setting can be a flag, a variable, or a key of the TOML file\n\
        of `--config`, in that order of precedence. The key is the name of the flag.";
        let mut defaults = serde_json::to_value(super::RawConfig::default().with_defaults())?;
        for name in ["workers", "connections-max", "memory-budget-mib"] {
            // It depends on the number of cores.
            defaults[name].take();
        }
        tidegate_testkit::reference::check(
            "edge-settings",
            introduction,
            super::Arguments::command(),
            &defaults,
        )
    }
}
