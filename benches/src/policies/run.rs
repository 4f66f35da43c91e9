//! Times all cases, and writes their tables.

use std::{
    fmt::Write as _,
    io::{self, Write as _},
    path::Path,
};

use super::{
    gateway::Gateway,
    inputs::{LARGE, TRAINING, TYPICAL},
    load::{Length, Load},
    scripts,
};
use crate::{
    page, programs,
    rounds::{Benchmark, interleave},
};

/// Requests or records of each case in the compiler's profile. Many more would outweigh the code that every request runs.
const TRAINING_REQUESTS: u32 = 300;

/// Arguments of the subject.
#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Measure the cases whose titles contain one of these comma-separated texts (default: all). The comparison of scripts is then skipped
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Measure only the comparison of scripts and JSON policies, and save it
    #[arg(long, conflicts_with = "only")]
    scripts: bool,
    /// Rounds, each with two runs of every case
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Length of a run of requests
    #[arg(long, default_value_t = 250)]
    milliseconds: u32,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let gateway = Gateway::start(&programs::folder()?)?;
    if arguments.scripts {
        return scripts::publish(&gateway);
    }
    let (of_records, of_requests) = (
        table(&gateway, arguments, true)?,
        table(&gateway, arguments, false)?,
    );
    if !arguments.only.is_empty() {
        return Ok(write!(io::stdout(), "{of_requests}\n{of_records}")?);
    }
    scripts::publish(&gateway)?;
    let Arguments {
        rounds,
        milliseconds,
        ..
    } = arguments;
    let section = format!(
        "`make bench SUBJECT=policies` on {}. The figures are the CPU time of a whole request through an edge with one worker, \
         to a keyless API with one step (`benches/src/policies/cases.yaml`); medians of {rounds} rounds of two runs of {milliseconds} ms.\n\
         A typical request has 5 extra headers, 5 query parameters and a body of about 4 KB, and a large one has ten times each. \
         A policy whose cost is linear in its input therefore grows by a factor of at most 10. The first row does not buffer the body. \
         A policy that calls a service includes that call.\n\n{of_requests}\n\
         The figures of Kafka policies are per record of about 1 KB or 10 KB, in batches of 64 KiB to or from a mock broker.\n\n{of_records}",
        page::run_info()?
    );
    page::print("Every policy", &section)
}

fn table(gateway: &Gateway, arguments: &Arguments, is_kafka: bool) -> anyhow::Result<String> {
    let cases = gateway
        .cases
        .iter()
        .enumerate()
        .filter(|(_, case)| case.is_kafka() == is_kafka);
    let mut loads = Vec::new();
    for (index, case) in cases {
        if arguments.only.is_empty()
            || arguments
                .only
                .iter()
                .any(|text| case.title().contains(text))
        {
            for size in [TYPICAL, LARGE] {
                loads.push(Load::of(
                    gateway,
                    index,
                    size,
                    Length::Milliseconds(arguments.milliseconds),
                )?);
            }
        }
    }
    let series = interleave(
        &loads
            .iter()
            .map(|load| load as &dyn Benchmark)
            .collect::<Vec<_>>(),
        arguments.rounds,
    )?;
    let mut table =
        "| Policy | CPU µs, typical | large | growth |\n| --- | ---: | ---: | ---: |\n".to_owned();
    for pair in series.chunks(2) {
        let [typical, large] = [0, 1].map(|size| pair[size].median(|measured| measured.cpu_us));
        let digits = usize::from(is_kafka);
        writeln!(
            table,
            "| {} | {typical:.digits$} | {large:.digits$} | {:.1} |",
            pair[0].name,
            large / typical
        )?;
    }
    Ok(table)
}

/// Sends a few requests through every policy, so that the compiler treats none as cold.
pub(crate) fn train(programs: &Path) -> anyhow::Result<()> {
    let gateway = Gateway::start(programs)?;
    for (index, case) in gateway.cases.iter().enumerate() {
        let count = if case.headline {
            10 * TRAINING_REQUESTS
        } else {
            TRAINING_REQUESTS
        };
        Load::of(&gateway, index, TRAINING, Length::Requests(count))?.measure()?;
    }
    gateway.edge.system.stop()
}
