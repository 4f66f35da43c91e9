//! Runs the scenarios, and checks that injected defects are detected.
//!
//! By default each scenario runs once; `RUNS` sets the total number of runs. `SCENARIO` and `SEED`
//! select one run and print its events. `MINUTES` keeps trying new seeds.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a test that panics fails, which is its purpose"
)]

use std::{
    collections::BTreeMap,
    env,
    fmt::{Display, Write as _},
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant, UNIX_EPOCH},
};

use tidegate_sim::{
    Report,
    injected_bug::InjectedBug,
    run,
    scenarios::{SCENARIOS, Scenario, by_name},
};
use tokio::runtime::{Builder, Runtime};

const README: &str = include_str!("../../README.md");

/// A single-threaded runtime with a paused, auto-advancing clock.
fn runtime() -> Runtime {
    let mut builder = Builder::new_current_thread();
    builder.enable_time().start_paused(true).build().unwrap()
}

fn number(name: &str) -> Option<u64> {
    let text = env::var(name).ok().filter(|text| !text.is_empty())?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{name} is a number, not {text:?}")),
    )
}

/// Totals over all runs of one scenario.
#[derive(Default)]
struct Totals {
    runs: u64,
    faults: u64,
    operations: u64,
    lost: u64,
    violated: usize,
}

impl Totals {
    fn add(&mut self, report: &Report) {
        self.runs += 1;
        self.faults += report.faults;
        self.operations += report.operations;
        self.lost += report.lost;
        self.violated += report.violations.len();
    }
}

#[expect(clippy::print_stdout, reason = "what `make chaos` is run for")]
fn print_line(text: &impl Display) {
    println!("{text}");
}

fn table(sums: &BTreeMap<&str, Totals>) -> String {
    let mut table = format!(
        "{:<24}{:>6}{:>8}{:>12}{:>6}{:>10}\n",
        "scenario", "runs", "faults", "operations", "lost", "violated"
    );
    for (name, sum) in sums {
        let Totals {
            runs,
            faults,
            operations,
            lost,
            violated,
        } = sum;
        writeln!(
            table,
            "{name:<24}{runs:>6}{faults:>8}{operations:>12}{lost:>6}{violated:>10}"
        )
        .unwrap();
    }
    table
}

#[test]
#[ignore = "takes minutes: make chaos"]
fn every_scenario_holds_with_many_seeds() {
    let wanted = env::var("SCENARIO").ok().filter(|name| !name.is_empty());
    let scenarios: Vec<&Scenario> = match wanted.as_deref().map(|name| (name, by_name(name))) {
        Some((_, Some(scenario))) => vec![scenario],
        // It belongs to the other suite.
        Some((name, None)) if README.contains(&format!("`process: {name}`")) => return,
        Some((name, None)) => panic!("there is no scenario {name}"),
        None => SCENARIOS.iter().collect(),
    };
    let seed = number("SEED");
    let runs = number("RUNS").unwrap_or(scenarios.len() as u64);
    let until = number("MINUTES").map(|minutes| Instant::now() + Duration::from_secs(60 * minutes));
    // A long run uses fresh seeds.
    let first = until.map_or(Duration::ZERO, |_| UNIX_EPOCH.elapsed().unwrap());
    let next = AtomicU64::new(first.as_secs());
    let sums = Mutex::new(BTreeMap::<&str, Totals>::new());
    let failed = Mutex::new(Vec::<Report>::new());
    let work = || loop {
        let turn = next.fetch_add(1, Ordering::Relaxed);
        let is_over = match (seed, until) {
            (Some(_), _) => turn >= scenarios.len() as u64,
            (None, Some(until)) => Instant::now() >= until,
            (None, None) => turn >= runs,
        };
        if is_over || failed.lock().unwrap().len() >= 3 {
            return;
        }
        let scenario = scenarios[usize::try_from(turn).unwrap() % scenarios.len()];
        let seed = seed.unwrap_or(turn);
        let echo = wanted.is_some() && number("SEED").is_some();
        let report = run(&runtime(), scenario, seed, None, echo);
        sums.lock()
            .unwrap()
            .entry(scenario.name)
            .or_default()
            .add(&report);
        if !report.violations.is_empty() {
            print_line(&report);
            failed.lock().unwrap().push(report);
        }
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
    });
    print_line(&table(&sums.into_inner().unwrap()));
    let failed = failed.into_inner().unwrap();
    assert!(failed.is_empty(), "{} runs failed", failed.len());
}

#[test]
fn readme_lists_all_scenarios() {
    let mut named: Vec<&str> = README.split("`sim: ").skip(1).collect();
    for name in &mut named {
        *name = name.split('`').next().unwrap();
        assert!(by_name(name).is_some(), "there is no scenario {name}");
    }
    for scenario in SCENARIOS {
        assert!(
            named.contains(&scenario.name),
            "{scenario:?} is not in the README"
        );
    }
}

#[test]
#[ignore = "tests the simulator with six long runs: make chaos"]
fn soak_the_same_seed_gives_the_same_run() {
    for name in ["everything", "interrupted-snapshots"] {
        let scenario = by_name(name).unwrap();
        let once = || run(&runtime(), scenario, 4711, None, false);
        let (first, second) = (once(), once());
        let differs = first
            .tail
            .iter()
            .zip(&second.tail)
            .find(|(one, other)| one != other);
        assert_eq!(first.digest, second.digest, "{name}: {differs:?}");
        let other = run(&runtime(), scenario, 4712, None, false);
        assert_ne!(first.digest, other.digest, "the seed changes nothing");
    }
}

/// Tries seeds until the injected bug is detected, and returns the violation.
#[track_caller]
fn find(bug: InjectedBug, scenario: &str, seeds: u64) -> String {
    let scenario = by_name(scenario).unwrap();
    for seed in 0..seeds {
        let report = run(&runtime(), scenario, seed, Some(bug), false);
        if let Some(violation) = report.violations.first() {
            return violation.clone();
        }
    }
    panic!("{bug:?} is not found with {seeds} seeds");
}

#[test]
fn detects_missing_fsync() {
    find(InjectedBug::EntriesWithoutFsync, "power-cut", 20);
}

#[test]
fn detects_skipped_changes() {
    let violation = find(InjectedBug::SkippedChanges, "resuming-edges", 5);
    assert!(violation.contains("differs from the log"), "{violation}");
}

#[test]
fn detects_write_decided_by_deposed_leader() {
    let violation = find(InjectedBug::UnboundDecisions, "deposed-leader", 5);
    assert!(violation.contains("was decided on"), "{violation}");
}

#[test]
fn detects_new_version_outside_its_wave() {
    let violation = find(InjectedBug::IgnoredShares, "rollouts", 5);
    assert!(violation.contains("is outside the waves"), "{violation}");
}
