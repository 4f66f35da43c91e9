//! Runs the benchmark of LLM streams, and writes its section.

use std::{
    fmt::Write as _,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::{
    gateways::Gateway,
    load::{GROUP, Load, PROMPT_KIB, WORKLOADS, kib_per_stream},
    stream::Events,
};
use crate::{
    http::{nginx_version, with_edge},
    page, programs,
    rounds::interleave,
};

const ROUNDS: u8 = 5;
const OPEN_STREAMS: u32 = 3000;

/// With other than the default edge, rounds and streams, the results are printed but not saved.
#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Measure this edge binary instead of the one among the programs
    #[arg(long, value_name = "FILE")]
    other_edge: Option<PathBuf>,
    /// Rounds of each workload
    #[arg(long, default_value_t = ROUNDS, value_parser = clap::value_parser!(u8).range(1..))]
    rounds: u8,
    /// Streams whose memory is measured
    #[arg(long, default_value_t = OPEN_STREAMS, value_parser = clap::value_parser!(u32).range(1..=4000))]
    open_streams: u32,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let (_, files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, files_max, files_max)?;
    let programs = programs::folder()?;
    let other = arguments
        .other_edge
        .as_deref()
        .map(|edge| with_edge(edge, &programs))
        .transpose()?;
    let programs = other.as_ref().map_or(&*programs, |folder| folder.path());
    let mut page = format!(
        "`make bench SUBJECT=llm` on {}. One worker each, {} rounds of A B C C B A after a warm-up.\n\
         Chat completions have a prompt of {PROMPT_KIB} KiB and events of {} bytes, over plain HTTP/1.1 without an access log. The edge checks an\n\
         API key, reserves tokens with `token-ratelimit`, asks for the usage and hides that event. nginx {}, with\n\
         `proxy_buffering off`, only passes the same bytes. CPU time excludes the node, and includes\n\
         each stream's request and its two new connections.\n\n\
         Every workload runs in lock step: the provider writes to at most {GROUP} streams, and continues only when their clients have read\n\
         exactly those bytes. An event that is held back or changed fails the run. The delay is the median time of that step.\n\n",
        page::run_info()?,
        arguments.rounds,
        Events::tokens(0..1).text.len(),
        nginx_version()?
    );
    write_cpu(&mut page, programs, arguments.rounds)?;
    write_memory(&mut page, programs, arguments.open_streams)?;
    if other.is_none() && (arguments.rounds, arguments.open_streams) == (ROUNDS, OPEN_STREAMS) {
        return page::publish("LLM streams", &page);
    }
    Ok(write!(io::stdout(), "## LLM streams\n\n{page}")?)
}

fn write_cpu(page: &mut String, programs: &Path, rounds: u8) -> anyhow::Result<()> {
    *page += "| | streams × events | CPU µs per event, Tidegate | nginx | ratio (range) | nginx against itself | delay µs, Tidegate | nginx |\n\
              | --- | --- | --- | --- | --- | --- | --- | --- |\n";
    let gateways = [
        Gateway::edge(programs)?,
        Gateway::nginx()?,
        Gateway::nginx()?,
    ];
    for workload in &WORKLOADS {
        writeln!(io::stderr(), "{}", workload.title)?;
        let [edge, nginx, twin] = gateways
            .each_ref()
            .map(|gateway| Load { gateway, workload });
        let series = interleave(&[&edge, &nginx, &twin], rounds.into())?;
        let (ours, noise) = (series[0].against(&series[1]), series[2].against(&series[1]));
        let (cpu, delay) = (
            ours.medians(|run| run.cpu_us),
            ours.medians(|run| run.p50_ms * 1e3),
        );
        writeln!(
            page,
            "| {} | {} × {} | {:.2} | {:.2} | {} | {} | {:.0} | {:.0} |",
            workload.title,
            workload.streams,
            workload.events(),
            cpu.0,
            cpu.1,
            ours.cpu_ratio(),
            noise.cpu_ratio(),
            delay.0,
            delay.1
        )?;
    }
    Ok(())
}

fn write_memory(page: &mut String, programs: &Path, count: u32) -> anyhow::Result<()> {
    *page += "\nResident memory that open streams add to a fresh process, including what it keeps of their requests. nginx allocates its table of\n\
              connections at its start, and keeps the larger prompt in a file; neither is counted.\n\n\
              | prompt | open streams | KiB per stream, Tidegate | nginx |\n| --- | --- | --- | --- |\n";
    for prompt_kib in [PROMPT_KIB, 32] {
        let ours = kib_per_stream(&Gateway::edge(programs)?, count, prompt_kib)?;
        let peer = kib_per_stream(&Gateway::nginx()?, count, prompt_kib)?;
        writeln!(
            page,
            "| {prompt_kib} KiB | {count} | {ours:.1} | {peer:.1} |"
        )?;
    }
    Ok(())
}
