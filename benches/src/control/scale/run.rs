//! Compares the two sizes, and reports against the goals.

use std::{
    fmt::Write as _,
    io::{self, Write as _},
};

use anyhow::{Context as _, ensure};

use super::{
    definition,
    operations::{OPERATIONS, Operation},
    publisher::Publisher,
    revocation::{self, APIS_PER_DIFF, DIFFS},
};
use crate::{
    page,
    rounds::{median, percentile},
};

const FEW: usize = 200;
const MANY: usize = 2_000;
const CPU_RATIO_MAX: f64 = 2.0;
const REVOCATION_RATIO_MAX: f64 = 3.0;
const TITLE: &str = "A publisher among many APIs";

/// Measures and prints the results. Fails if a goal is missed.
pub(crate) async fn measure(rounds: usize) -> anyhow::Result<()> {
    ensure!(rounds > 0, "--rounds must be at least 1");
    let few = Publisher::start(FEW).await?;
    let many = Publisher::start(MANY).await?;
    let mut section = format!(
        "`make bench SUBJECT=\"control scale\"` on {}.\n\n\
         Two systems of one node and one edge have {FEW} and {MANY} deployed APIs of {} bytes, each with two plans, six flows and a \
         subscription. One publisher owns all of them and makes every call. Figures are the CPU time of the node, or of the edge \
         where the row says so: the median of {rounds} rounds of A B B A, after a run that builds the node's indexes.\n\n\
         | Operation | ms at {FEW} | ms at {MANY} | ratio (range) | at most {CPU_RATIO_MAX} |\n| --- | --- | --- | --- | --- |\n",
        page::run_info()?,
        definition::api(1, 1).to_string().len(),
    );
    let mut missed = Vec::new();
    let mut verdict = |label, is_met: bool| {
        missed.extend((!is_met).then_some(label));
        if is_met { "met" } else { "missed" }
    };
    for (operation, label) in OPERATIONS {
        let [few_ms, many_ms, ratios] = compare(operation, &few, &many, rounds)
            .await
            .context(label)?;
        let [low, ratio, high] = [0, 50, 100].map(|percent| percentile(&ratios, percent));
        writeln!(io::stderr(), "{label}: {ratio:.2}")?;
        writeln!(
            section,
            "| {label} | {:.2} | {:.2} | {ratio:.2} ({low:.2}–{high:.2}) | {} |",
            median(&few_ms),
            median(&many_ms),
            verdict(label, ratio <= CPU_RATIO_MAX)
        )?;
    }
    drop(few);
    let revoked = revocation::measure(&many, rounds).await;
    let [alone, beside] =
        revoked.with_context(|| format!("{section}\ncannot time `key revoke`"))?;
    let ratio = median(&beside) / median(&alone);
    let times = |ms: &[f64]| format!("{:.0} ({:.0})", median(ms), percentile(ms, 100));
    writeln!(
        section,
        "\nAmong {MANY} APIs, the publisher revokes {} keys on an idle node, and as many while keeping {DIFFS} diffs of \
         {APIS_PER_DIFF} APIs running. The times are those of the whole command.\n\n\
         | Command | median ms alone (slowest) | beside the diffs | ratio | at most {REVOCATION_RATIO_MAX} |\n\
         | --- | --- | --- | --- | --- |\n| `key revoke` | {} | {} | {ratio:.2} | {} |",
        alone.len(),
        times(&alone),
        times(&beside),
        verdict("key revoke", ratio <= REVOCATION_RATIO_MAX),
    )?;
    page::print(TITLE, &section)?;
    ensure!(missed.is_empty(), "goals missed: {}", missed.join("; "));
    Ok(())
}

/// Returns the CPU times of the rounds with few and with many APIs, and their ratios, each sorted.
async fn compare(
    operation: Operation,
    few: &Publisher,
    many: &Publisher,
    rounds: usize,
) -> anyhow::Result<[Vec<f64>; 3]> {
    for publisher in [few, many] {
        operation.cpu_ms(publisher).await?;
    }
    let mut series = <[Vec<f64>; 3]>::default();
    for _ in 0..rounds {
        let first = operation.cpu_ms(few).await?;
        let many_ms = f64::midpoint(operation.cpu_ms(many).await?, operation.cpu_ms(many).await?);
        let few_ms = f64::midpoint(first, operation.cpu_ms(few).await?);
        for (values, value) in series.iter_mut().zip([few_ms, many_ms, many_ms / few_ms]) {
            values.push(value);
            values.sort_by(f64::total_cmp);
        }
    }
    Ok(series)
}
