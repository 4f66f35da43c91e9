//! Checks that the memory of an edge levels off under mixed traffic and changes.

use std::{
    io::{self, Write as _},
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::ensure;

use super::gateway::Gateway;
use crate::{page, process, programs, rounds::median};

/// A pass of traffic and changes starts this often, which leaves most of a core free.
const PERIOD: Duration = Duration::from_secs(8);
/// The most that the last quarter may exceed the second, in per cent. The first one fills caches and pools.
const GROWTH_MAX: f64 = 5.0;
/// The shortest run that is written to `results.md`.
const FULL_MINUTES: u32 = 60;

/// Arguments of the subject.
#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Length of the run. The results of a shorter one are only printed
    #[arg(long, default_value_t = FULL_MINUTES, value_parser = clap::value_parser!(u32).range(1..=10_080))]
    minutes: u32,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let minutes = arguments.minutes;
    let gateway = Gateway::start(&programs::folder()?, 2, true)?;
    let pid = gateway.system.pid("edge-1")?;
    let (start, length) = (Instant::now(), Duration::from_secs(u64::from(minutes) * 60));
    let (mut samples, mut requests, mut passes) = (Vec::new(), 0, 0);
    // Each quarter needs a sample.
    while start.elapsed() < length || passes < 4 {
        let next = Instant::now() + PERIOD;
        passes += 1;
        requests += u64::from(gateway.send_traffic(1)?);
        gateway.change(passes)?;
        sleep(next.saturating_duration_since(Instant::now()));
        let mib = process::resident_mib(pid)?;
        writeln!(
            io::stderr(),
            "{} s: {mib:.1} MiB",
            start.elapsed().as_secs()
        )?;
        samples.push(mib);
    }
    let quarters = quarters(&samples);
    let ([first, second, third, last], growth) = (quarters, growth(quarters));
    let section = format!(
        "`make bench SUBJECT=soak` on {}. An edge with two workers and an access log serves the mixed\n\
         traffic of the release profile for {minutes} minutes: {requests} HTTP requests, and Kafka clients and subscribers on a mock broker.\n\
         All six APIs are deployed again {passes} times, and as often a subscription is created, used and closed.\n\n\
         | Resident MiB: median of the first quarter | second | third | last | peak | Growth from the second to the last |\n\
         | --- | --- | --- | --- | --- | --- |\n\
         | {first:.1} | {second:.1} | {third:.1} | {last:.1} | {:.1} | {growth:.1} % |\n",
        page::run_info()?,
        process::peak_resident_mib(pid)?,
    );
    if minutes >= FULL_MINUTES {
        page::publish("Memory of an edge over time", &section)?;
    } else {
        write!(io::stdout(), "{section}")?;
    }
    ensure!(growth <= GROWTH_MAX, "the edge's memory did not level off");
    Ok(())
}

/// Returns the median of each quarter of the samples.
fn quarters(samples: &[f64]) -> [f64; 4] {
    [0, 1, 2, 3].map(|index| {
        let mut quarter =
            samples[samples.len() * index / 4..samples.len() * (index + 1) / 4].to_vec();
        quarter.sort_by(f64::total_cmp);
        median(&quarter)
    })
}

/// Returns the growth from the second quarter to the last, in per cent.
fn growth([_, second, _, last]: [f64; 4]) -> f64 {
    (last / second - 1.0) * 100.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_growth_fails_but_warm_up_and_spikes_do_not() {
        let leak: Vec<f64> = (0..100).map(|step| 80.0 + f64::from(step) / 5.0).collect();
        assert!(growth(quarters(&leak)) > GROWTH_MAX);
        let mut level: Vec<f64> = (0..100)
            .map(|step| f64::from(step.min(20)) + 60.0)
            .collect();
        level[90] = 200.0;
        assert!(growth(quarters(&level)) <= GROWTH_MAX);
    }
}
