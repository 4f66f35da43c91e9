//! The `tidegate` command: a client of the operator API, plus `tidegate dev`, which runs a complete
//! local system.

mod args;
mod commands;
mod connection;
mod failure;
mod output;
mod password;
mod private_file;
mod render;
mod request_file;
mod timestamp;
mod trace;

use std::process::ExitCode;

use tokio::runtime::Runtime;

use crate::{
    args::{Cli, Format},
    failure::Failure,
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    commands::completion::complete_if_requested();
    let cli = Cli::from_command_line();
    let is_for_script = matches!(cli.global.output, Format::Json | Format::Yaml);
    match run(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            output::print_error(&failure);
            if let Some(code) = failure.code().filter(|_| is_for_script) {
                output::note(&format!("code: {code}"));
            }
            failure.exit_code()
        }
    }
}

fn run(cli: Cli) -> Result<(), Failure> {
    runtime()?.block_on(commands::run(cli))
}

/// Builds the runtime for commands. Call it only once per process.
fn runtime() -> Result<Runtime, Failure> {
    rustls::crypto::aws_lc_rs::default_provider()
        .install_default()
        .map_err(|_provider| Failure::failed("a TLS provider is installed already"))?;
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::failed(format!("cannot start the runtime: {error}")))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    #[test]
    fn the_reference_page_is_current() -> anyhow::Result<()> {
        let introduction = "# Commands\n\nThis page lists every command of `tidegate` with its arguments. [The command line](../guides/command-line.md) explains\n\
        logins, output formats and exit codes.";
        tidegate_testkit::reference::check(
            "commands",
            introduction,
            super::Cli::command(),
            &serde_json::Value::Null,
        )
    }
}
