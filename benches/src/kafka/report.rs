//! The results of the Kafka gateway as a section.

use std::fmt::Write as _;

use super::{
    idle::{CONNECTIONS, WARM_UP},
    load::RunResult,
    run::{IdleKib, MESSAGES, ROUNDS, TargetResults},
};
use crate::{page, rounds::median};

/// Prints the results and writes them into `results.md`. The first two targets are the cluster itself, the last two are
/// the relay and the peer.
pub(crate) fn publish(results: &[TargetResults], idle: IdleKib) -> anyhow::Result<()> {
    let [direct, _twin, gateways @ .., relay, peer] = results else {
        anyhow::bail!("nothing was compared")
    };

    let mut page = format!(
        "`make bench SUBJECT=kafka` on {}.\n\n\
         One broker, one partition, acks=all; Kafka's own performance tools, a fresh topic for each run, medians of {ROUNDS} rounds. \
         A share is relative to the direct rate. \
         CPU is the gateway's, in seconds per gigabyte. \
         Latency is from sending to receiving, 1 KiB, one message at a time, with librdkafka.\n\n\
         | | message | written MB/s | messages/s | share (range) | CPU | read MB/s | messages/s | share (range) | CPU | p50 ms | p99 ms |\n\
         | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |\n",
        page::run_info()?
    );
    for target in results {
        for (index, (size, _count)) in MESSAGES.iter().enumerate() {
            write!(page, "| {} | {size} B |", target.name)?;
            for direction in [0, 1] {
                let shares = target.shares(direct, |run| run.rates[index][direction].megabytes);
                write!(
                    page,
                    " {:.0} | {:.0} | {:.2} ({:.2}–{:.2}) | {:.2} |",
                    target.median(|run| run.rates[index][direction].megabytes),
                    target.median(|run| run.rates[index][direction].messages),
                    median(&shares),
                    shares.first().copied().unwrap_or_default(),
                    shares.last().copied().unwrap_or_default(),
                    target.median(|run| run.rates[index][direction].cpu_s_per_gb),
                )?;
            }
            let [p50_ms, p99_ms] =
                [0, 1].map(|position| target.median(|run| run.latency_ms[position]));
            writeln!(page, " {p50_ms:.2} | {p99_ms:.2} |")?;
        }
    }
    page += "\nThe clients and the broker limit the throughput, so compare the gateways by their CPU time.\n\n\
             | Ratio of CPU time, messages of 1 KiB | compared with | writing | reading |\n| --- | --- | --- | --- |\n";
    for gateway in gateways {
        for other in [peer, relay] {
            let [writing, reading] = gateway.cpu_ratios(other);
            writeln!(
                page,
                "| {} | {} | {writing:.2} | {reading:.2} |",
                gateway.name, other.name
            )?;
        }
    }
    writeln!(
        page,
        "\nAn idle connection, with the one to the broker behind it, adds {:.1} KiB to the resident memory of a new edge in \
         pass-through, and {:.1} KiB with SASL and policies ({CONNECTIONS} connections without TLS, after {WARM_UP} that are not \
         counted). Kroxylicious grows by {:.1} KiB, which leaves out what it keeps in the resident part of its heap of 1 GiB.",
        idle.plain, idle.with_policies, idle.peer,
    )?;

    page::publish("Kafka throughput and CPU time", &page)
}

impl TargetResults {
    /// Its median CPU time over that of `peer` with the first size of message, for writing and for reading.
    fn cpu_ratios(&self, peer: &Self) -> [f64; 2] {
        [0_usize, 1].map(|direction| {
            let cpu = |run: &RunResult| run.rates[0][direction].cpu_s_per_gb;
            self.median(cpu) / peer.median(cpu)
        })
    }

    fn median(&self, figure: impl Fn(&RunResult) -> f64) -> f64 {
        median(&sorted(self.runs.iter().map(figure)))
    }

    /// A figure in relation to that of another target in the same round, sorted.
    fn shares(&self, of: &Self, figure: impl Fn(&RunResult) -> f64) -> Vec<f64> {
        let rounds = self.runs.iter().zip(&of.runs);
        sorted(rounds.map(|(own, other)| figure(own) / figure(other)))
    }
}

pub(super) fn sorted(values: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::load::Rate;

    /// A target that is as fast in all rounds.
    fn results(name: &'static str, megabytes: f64, cpu_s_per_gb: f64) -> TargetResults {
        let rate = Rate {
            megabytes,
            messages: megabytes * 1000.0,
            cpu_s_per_gb,
        };
        let run = RunResult {
            rates: vec![[rate; 2]; MESSAGES.len()],
            latency_ms: [0.3, 0.5],
        };
        TargetResults {
            name,
            runs: vec![run; ROUNDS],
        }
    }

    #[test]
    fn compares_cpu_time_in_each_direction() {
        let mut peer = results("theirs", 50.0, 2.0);
        for run in &mut peer.runs {
            run.rates[0][1].cpu_s_per_gb = 4.0;
        }
        assert_eq!(results("ours", 90.0, 1.0).cpu_ratios(&peer), [0.5, 0.25]);
    }

    #[test]
    fn shares_are_those_of_a_round() {
        let mut direct = results("direct", 100.0, 0.0);
        let mut ours = results("ours", 90.0, 0.5);
        // The machine was slow for a while.
        for target in [&mut direct, &mut ours] {
            target.runs[0].rates[0][1].megabytes /= 2.0;
        }
        let shares = ours.shares(&direct, |run| run.rates[0][1].megabytes);
        assert_eq!(shares, [0.9; ROUNDS]);
    }
}
