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
    Report, run,
    sabotage::Sabotage,
    scenarios::{SCENARIOS, Scenario, by_name},
};
use tokio::runtime::{Builder, Runtime};

const README: &str = include_str!("../../README.md");

/// One thread, and a clock that moves when nothing else does.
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

/// What all runs of one scenario showed.
#[derive(Default)]
struct Sum {
    runs: u64,
    faults: u64,
    operations: u64,
    lost: u64,
    violated: usize,
}

impl Sum {
    fn add(&mut self, report: &Report) {
        self.runs += 1;
        self.faults += report.faults;
        self.operations += report.operations;
        self.lost += report.lost;
        self.violated += report.violations.len();
    }
}

#[expect(clippy::print_stdout, reason = "what `make chaos` is run for")]
fn tell(text: &impl Display) {
    println!("{text}");
}

fn table(sums: &BTreeMap<&str, Sum>) -> String {
    let mut table = format!(
        "{:<24}{:>6}{:>8}{:>12}{:>6}{:>10}\n",
        "scenario", "runs", "faults", "operations", "lost", "violated"
    );
    for (name, sum) in sums {
        let Sum {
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
fn every_scenario_holds_with_many_seeds() {
    let wanted = env::var("SCENARIO").ok().filter(|name| !name.is_empty());
    let scenarios: Vec<&Scenario> = match wanted.as_deref().map(|name| (name, by_name(name))) {
        Some((_, Some(scenario))) => vec![scenario],
        // The other suite has it.
        Some((name, None)) if README.contains(&format!("`process: {name}`")) => return,
        Some((name, None)) => panic!("there is no scenario {name}"),
        None => SCENARIOS.iter().collect(),
    };
    let seed = number("SEED");
    let runs = number("RUNS").unwrap_or(scenarios.len() as u64);
    let until = number("MINUTES").map(|minutes| Instant::now() + Duration::from_secs(60 * minutes));
    // A long run tries what no run before it has tried.
    let first = until.map_or(Duration::ZERO, |_| UNIX_EPOCH.elapsed().unwrap());
    let next = AtomicU64::new(first.as_secs());
    let sums = Mutex::new(BTreeMap::<&str, Sum>::new());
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
            tell(&report);
            failed.lock().unwrap().push(report);
        }
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
    });
    tell(&table(&sums.into_inner().unwrap()));
    let failed = failed.into_inner().unwrap();
    assert!(failed.is_empty(), "{} runs failed", failed.len());
}

#[test]
fn the_readme_names_every_scenario_and_no_other() {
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
fn the_same_seed_gives_the_same_run() {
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

/// Seeds until a defect is found, and what gave it away.
#[track_caller]
fn find(sabotage: Sabotage, scenario: &str, seeds: u64) -> String {
    let scenario = by_name(scenario).unwrap();
    for seed in 0..seeds {
        let report = run(&runtime(), scenario, seed, Some(sabotage), false);
        if let Some(violation) = report.violations.first() {
            return violation.clone();
        }
    }
    panic!("{sabotage:?} is not found with {seeds} seeds");
}

#[test]
fn entries_acknowledged_without_an_fsync_are_found() {
    find(Sabotage::EntriesWithoutFsync, "power-cut", 20);
}

#[test]
fn a_cursor_that_moves_past_unseen_changes_is_found() {
    let violation = find(Sabotage::SkippedChanges, "resuming-edges", 5);
    assert!(violation.contains("than the log says"), "{violation}");
}

#[test]
fn a_decision_that_outlives_its_leader_is_found() {
    let violation = find(Sabotage::UnboundDecisions, "deposed-leader", 5);
    assert!(violation.contains("was decided on"), "{violation}");
}
