//! Runs the benchmark of noisy neighbours.

use std::{
    io::{self, Write as _},
    path::PathBuf,
    thread,
};

use anyhow::ensure;
use clap::ValueEnum as _;
use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::{
    backend::Backend,
    cases::Case,
    gateways::{Gateway, Gateways},
    measure::{Row, Scale, join},
    report,
};
use crate::{http::with_edge, page, programs};

const TITLE: &str = "Noisy neighbours";

/// Arguments of the subject.
#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Measure this edge binary instead of the one among the programs
    #[arg(long, value_name = "FILE")]
    other_edge: Option<PathBuf>,
    /// Cases to run (default: all)
    #[arg(long, value_delimiter = ',')]
    only: Vec<Case>,
    #[command(flatten)]
    scale: Scale,
}

/// Reports the results, and then fails if an edge has missed a goal.
pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let (_, files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, files_max, files_max)?;
    let programs = programs::folder()?;
    let scale = arguments.scale;
    let other = arguments
        .other_edge
        .as_deref()
        .map(|edge| with_edge(edge, &programs))
        .transpose()?;
    let programs = other.as_ref().map_or(&*programs, |folder| folder.path());
    let cases = match &arguments.only[..] {
        [] => Case::value_variants(),
        only => only,
    };
    let loads: Vec<_> = cases
        .iter()
        .copied()
        .filter(|case| *case != Case::Alone)
        .collect();
    let backend = Backend::start()?;
    let gateways = Gateways::new(programs, backend.address, scale.budget_mib)?;
    let rows = measure(&gateways, cases, &loads, scale)?;

    let section = report::section(&loads, &rows, scale, programs)?;
    page::print(TITLE, &section)?;
    ensure!(
        report::goals(&rows, scale)
            .iter()
            .all(|goal| goal.missed_by.is_empty()),
        "a goal is missed"
    );
    Ok(())
}

/// Runs each case on new gateways, and then all `loads` on one edge. A gateway recovers while the next is under load.
fn measure(
    gateways: &Gateways,
    cases: &[Case],
    loads: &[Case],
    scale: Scale,
) -> anyhow::Result<Vec<Row>> {
    thread::scope(|scope| {
        let mut rows = Vec::new();
        let mut add_row = |title, gateway: Gateway, cases: &[Case]| {
            writeln!(io::stderr(), "{title}")?;
            let row = Row::load(title, &gateway, cases, scale)?;
            rows.push(scope.spawn(move || row.recover(&gateway, scale)));
            anyhow::Ok(())
        };
        for (index, &case) in cases.iter().enumerate() {
            add_row(
                case.title(),
                gateways.edge(&format!("edge-{index}"))?,
                &[case],
            )?;
            if case.applies_to_envoy() {
                add_row(case.title(), gateways.envoy()?, &[case])?;
            }
        }
        if loads.len() > 1 {
            add_row("all in turn", gateways.edge("edge-all")?, loads)?;
        }
        rows.into_iter().map(join).collect()
    })
}
