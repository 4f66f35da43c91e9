//! The CPU time per request of two workers that share one rate limit, beside that of one worker.

use std::{fmt::Write as _, path::Path};

use super::{
    check,
    compare::{LIMIT, Options},
    contender::{Contender, Server},
    edge::Edge,
    nginx,
    setup::{Credentials, Setup},
    workload::Workload,
};
use crate::{page, rounds};

pub(super) fn compare(options: &Options, programs: &Path) -> anyhow::Result<()> {
    let (credentials, upstream) = (Credentials::generate()?, nginx::start_site(&[])?);
    let setup = Setup {
        workload: Workload::Production,
        upstream: upstream.address(),
        credentials: &credentials,
        limit: LIMIT,
    };
    let start = |name: &str, workers: &str| {
        let edge = Edge::start(programs, true, &[("TIDEGATE_WORKERS", workers)])?;
        edge.deploy(&setup)?;
        let contender = Contender::new(name, setup, Server::Edge(Box::new(edge)), options.seconds)?;
        check::responses(&contender)?;
        anyhow::Ok(contender)
    };
    let (one, two, twin) = (start("1", "1")?, start("2", "2")?, start("1 (twin)", "1")?);
    let all = rounds::interleave(&[&one, &two, &twin], options.rounds.into())?;
    if let Server::Edge(edge) = &two.server {
        edge.check_control_plane()?;
    }
    let mut section = format!(
        "`make bench SUBJECT=\"http workers\"` on {}. The production workload of the HTTP table, in which all requests\n\
         count against one distributed limit; medians of {} rounds, {} s a run. The workers share the cores with wrk and the upstream.\n\n\
         | Workers | CPU µs per request | Multiple of the first row (range) | requests/s |\n| --- | ---: | ---: | ---: |\n",
        page::run_info()?,
        options.rounds,
        options.seconds
    );
    for series in &all {
        writeln!(
            section,
            "| {} | {:.1} | {} | {:.0} |",
            series.name,
            series.median(|run| run.cpu_us),
            series.against(&all[0]).cpu_ratio(),
            series.median(|run| run.per_second)
        )?;
    }
    page::publish("Two workers with one limit", &section)
}
