//! The tables of the results, and the goals that an edge must meet.

use std::{
    collections::BTreeMap,
    fmt::{Display, Write as _},
    path::Path,
};

use super::{
    cases::{Case, OVERLOAD},
    client::Outcome,
    gateways::CACHE_SECONDS,
    load::{HEALTHY_TIMEOUT, POST_KIB, count},
    measure::{RATE, RECOVERY_RATE, Row, Scale},
};
use crate::{http::envoy_version, page};

/// Limits of resident memory above idle, as multiples of the budget.
const PEAK_MAX: f64 = 1.25;
const LATER_MAX: f64 = 0.25;

pub(super) struct Goal {
    text: String,
    /// Titles of the edges' rows that miss it.
    pub missed_by: Vec<&'static str>,
}

pub(super) fn goals(rows: &[Row], scale: Scale) -> [Goal; 5] {
    let goal = |text: &str, is_met: &dyn Fn(&Row) -> bool| Goal {
        text: text.to_owned(),
        missed_by: rows
            .iter()
            .filter(|row| row.is_edge && !is_met(row))
            .map(|row| row.title)
            .collect(),
    };
    let (budget, later) = (scale.budget_mib as f64, scale.recovery_seconds);
    [
        goal("No request to the healthy API fails", &|row| {
            row.failures().is_empty()
        }),
        goal(
            &format!("Each case with large bodies offers {OVERLOAD} times the budget"),
            &|row| {
                row.offered_mib
                    .iter()
                    .all(|mib| *mib >= OVERLOAD * scale.budget_mib)
            },
        ),
        goal(
            &format!("Memory above idle peaks at no more than {PEAK_MAX} of the budget"),
            &|row| row.peak_mib <= PEAK_MAX * budget,
        ),
        goal(
            &format!("Memory above idle is under {LATER_MAX} of the budget {later} s later"),
            &|row| row.later_mib < LATER_MAX * budget,
        ),
        goal(
            "Every 503 has `Retry-After`, and is counted in `tidegate_edge_shed_total`",
            &|row| {
                let seen = row
                    .noisy
                    .iter()
                    .filter(|outcome| **outcome == Outcome::Shed)
                    .count();
                !row.noisy.contains(&Outcome::Status(503))
                    && row.shed.values().sum::<usize>() >= seen
            },
        ),
    ]
}

/// Returns the report. `programs` is the folder of the measured edge.
pub(super) fn section(
    cases: &[Case],
    rows: &[Row],
    scale: Scale,
    programs: &Path,
) -> anyhow::Result<String> {
    let Scale {
        budget_mib,
        seconds,
        recovery_seconds,
    } = scale;
    let [small, medium] = POST_KIB;
    let mut text = format!(
        "`tidegate-benches neighbours` on {}.\n\
         Each row is one run of a new process with one worker and a memory budget of {budget_mib} MiB. Two APIs with default endpoint\n\
         settings call the same host and port. The healthy API gets {RATE} requests a second, each on a new HTTP/1.1 connection. Of every\n\
         ten requests, two post {small} KiB to `json-validation`, and one posts {medium} KiB. Anything but a complete 200 within {HEALTHY_TIMEOUT:?} is a failure.\n\n\
         The noisy API gets each load for {seconds} s. Its clients repeat their request, and wait a second after a failure. The healthy\n\
         API then gets {RECOVERY_RATE} requests a second for {recovery_seconds} s. Cached responses expire after {CACHE_SECONDS} s.\n\n\
         | Load | Clients | Each client |\n| --- | --- | --- |\n",
        page::run_info_with(programs)?
    );
    for case in cases {
        writeln!(
            text,
            "| {} | {} | {} |",
            case.title(),
            case.clients(budget_mib),
            case.description()
        )?;
    }
    writeln!(
        text,
        "\nEnvoy {} has a cluster for each API, and an overload manager whose heap limit is the budget\n\
         (`benches/peers/envoy-overload.yaml`). It buffers request bodies without validating them, and has no cache here. Its action\n\
         that resets the largest streams needs HTTP/2, and is not measured. In the table, *shed* is 503 with `Retry-After`, *closed*\n\
         is a connection that ended without a complete response, and *open* is a request that was still running at its deadline.\n\n\
         | Load | Gateway | Healthy API: failed | GET ms, p50 / p99 | POST ms, p50 / p99 | Noisy API | Counted as shed | Idle MiB | Above idle: peak | {recovery_seconds} s later |\n\
         | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |",
        envoy_version()?
    )?;
    text.extend(rows.iter().map(line));
    text += "\n| Goal for Tidegate | Result |\n| --- | --- |\n";
    for goal in goals(rows, scale) {
        match &goal.missed_by[..] {
            [] => writeln!(text, "| {} | met |", goal.text)?,
            titles => writeln!(
                text,
                "| {} | **missed**: {} |",
                goal.text,
                titles.join("; ")
            )?,
        }
    }
    Ok(text)
}

fn line(row: &Row) -> String {
    let latency = |is_post| {
        let samples = row
            .healthy
            .iter()
            .filter(|sample| sample.is_post == is_post);
        let mut ms: Vec<_> = samples
            .map(|sample| sample.latency.as_secs_f64() * 1e3)
            .collect();
        ms.sort_by(f64::total_cmp);
        format!("{:.1} / {:.1}", ms[ms.len() / 2], ms[ms.len() * 99 / 100])
    };
    format!(
        "| {} | {} | {} of {} | {} | {} | {} | {} | {:.0} | {:.1} | {:.1} |\n",
        row.title,
        if row.is_edge { "Tidegate" } else { "Envoy" },
        list(&row.failures(), "0"),
        row.healthy.len() + row.recovery.len(),
        latency(false),
        latency(true),
        list(&count(row.noisy.iter().copied()), "–"),
        list(&row.shed, "–"),
        row.idle_mib,
        row.peak_mib,
        row.later_mib
    )
}

fn list(counts: &BTreeMap<impl Display, usize>, if_empty: &str) -> String {
    if counts.is_empty() {
        return if_empty.to_owned();
    }
    counts
        .iter()
        .map(|(what, count)| format!("{count} × {what}"))
        .collect::<Vec<_>>()
        .join(", ")
}
