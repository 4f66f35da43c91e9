//! Selects and runs the HTTP benchmarks.

use super::{compare, filters, instructions, tracing, workers};
use crate::programs;

/// Arguments of the subject.
#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    task: Option<Task>,
    #[command(flatten)]
    options: compare::Options,
}

/// Alternative to the comparison.
#[derive(Debug, clap::Subcommand)]
enum Task {
    /// Only check that every proxy responds correctly
    Check,
    /// Counts the instructions of a request
    Instructions,
    /// Compare the CPU time that tracing adds to Tidegate and to Envoy
    Tracing,
    /// Compare compression with nginx, and external authorisation with Envoy
    Filters,
    /// Compare two workers that share a rate limit with one worker
    Workers,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let programs = programs::folder()?;
    match arguments.task {
        None => compare::run(&arguments.options, &programs, true),
        Some(Task::Check) => compare::run(&arguments.options, &programs, false),
        Some(Task::Instructions) => instructions::count(),
        Some(Task::Filters) => filters::compare(&arguments.options, &programs),
        Some(Task::Tracing) => tracing::compare(&programs),
        Some(Task::Workers) => workers::compare(&arguments.options, &programs),
    }
}
