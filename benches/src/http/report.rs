//! The results of the HTTP gateway as a section.

use std::fmt::Write as _;

use crate::{
    page,
    rounds::{Comparison, Measurement, median},
};

/// Prints the results and writes them into `results.md`.
pub(crate) fn publish(comparisons: &[Comparison], direct: &Measurement) -> anyhow::Result<()> {
    page::publish("HTTP gateway", &section(comparisons, direct)?)
}

fn section(comparisons: &[Comparison], direct: &Measurement) -> anyhow::Result<String> {
    let mut page = format!(
        "`make bench SUBJECT=http` on {}, shared by load generator, upstream and proxy.\n\n\
         1 KiB body, keep-alive, 64 connections, one worker each, rounds of A B B A, 2 s a run.\n\
         The twin row compares nginx with itself and shows the noise.\n\n\
         | A against B | rounds | CPU µs per request A | B | CPU ratio A:B (range) | requests/s A | B | \
         throughput ratio | p99 ms A | B |\n\
         | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |\n",
        page::run_info()?
    );
    for comparison in comparisons {
        let ratios = comparison.ratios(|measured| measured.cpu_us);
        let cpu_us = comparison.medians(|measured| measured.cpu_us);
        let per_second = comparison.medians(|measured| measured.per_second);
        let p99_ms = comparison.medians(|measured| measured.p99_ms);
        writeln!(
            page,
            "| {} against {} | {} | {:.1} | {:.1} | {:.2} ({:.2}–{:.2}) | {:.0} | {:.0} | {:.2} | {:.2} | {:.2} |",
            comparison.ours,
            comparison.peer,
            comparison.rounds.len(),
            cpu_us.0,
            cpu_us.1,
            median(&ratios),
            ratios.first().copied().unwrap_or_default(),
            ratios.last().copied().unwrap_or_default(),
            per_second.0,
            per_second.1,
            median(&comparison.ratios(|measured| measured.per_second)),
            p99_ms.0,
            p99_ms.1,
        )?;
    }
    writeln!(
        page,
        "\nDirect, without a proxy: {:.0} requests/s, p99 {:.2} ms.",
        direct.per_second, direct.p99_ms
    )?;
    Ok(page)
}
