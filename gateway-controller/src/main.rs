//! The program that runs the controller.

use std::process::ExitCode;

use anyhow::Context as _;
use clap::Parser as _;
use tidegate_gateway_controller::{Arguments, run};
use tidegate_telemetry::{LogFormat, output};

/// Default log filter. kube logs a response that it cannot parse, which may have Secrets.
const LOG_FILTER: &str = "info,kube_client=off,kube_runtime=off";

/// Serves the Gateways and routes of a Kubernetes cluster through its edges.
#[derive(Debug, clap::Parser)]
#[command(name = "tidegate-gateway-controller", version = tidegate_version::VERSION)]
struct CommandLine {
    #[command(flatten)]
    arguments: Arguments,
    /// Format of log lines on standard error: `text` or `json`
    #[arg(
        long,
        env = "TIDEGATE_LOG_FORMAT",
        value_name = "FORMAT",
        default_value = "text"
    )]
    log_format: LogFormat,
}

fn main() -> ExitCode {
    let result = start(CommandLine::parse());
    if let Err(error) = &result {
        output::write_stderr(format!("tidegate-gateway-controller: {error:#}\n"));
    }
    output::flush();
    result.map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn start(command_line: CommandLine) -> anyhow::Result<()> {
    tidegate_telemetry::init(command_line.log_format, LOG_FILTER)?;
    // An error only means that a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime")?;
    Ok(runtime.block_on(run(command_line.arguments))?)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_reference_page_is_current() -> anyhow::Result<()> {
        tidegate_testkit::reference::check(
            "controller-settings",
            "# Settings of the Gateway API controller\n\nThe Helm chart passes these flags to [the controller](gateway-api.md).",
            CommandLine::command(),
            &serde_json::Value::Null,
        )
    }
}
