//! Runs scenarios, each in its own namespaces, and prints the results.

use std::{
    env, fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::ExitCode,
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, anyhow, ensure};
use clap::Parser as _;
use tidegate_chaos::{
    cluster::previous_programs,
    report::{HEADER, Report, Row},
    runner, sandbox,
    scenarios::{SCENARIOS, Scenario, by_name},
};

/// CPUs needed per run (a cluster and its clients). With fewer, runs fail from overload.
const CPUS_PER_RUN: usize = 2;
/// Number of timeline lines shown for a failed run.
const TAIL_LINES: usize = 25;

/// Injects faults into real clusters and checks that all guarantees hold.
#[derive(Debug, clap::Parser)]
#[command(name = "tidegate-chaos")]
struct Arguments {
    /// Scenario to run, with live output; all if empty
    #[arg(env = "SCENARIO", default_value = "")]
    scenario: String,
    /// Runs only the short scenarios
    #[arg(long)]
    short: bool,
    /// Minutes to keep running; every scenario runs at least once
    #[arg(long, env = "MINUTES", default_value = "")]
    minutes: String,
    /// Seed of a simulated run; the real programs have none
    #[arg(long, env = "SEED", default_value = "")]
    seed: String,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let outcome = if sandbox::is_inside() {
        inside(&arguments)
    } else {
        outside(&arguments)
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            print_line(&format!("{error:#}"));
            ExitCode::FAILURE
        }
    }
}

/// Starts the runs in sandboxes. Returns true if all passed.
fn outside(arguments: &Arguments) -> anyhow::Result<bool> {
    let Some(scenarios) = selected_scenarios(arguments)? else {
        return Ok(true);
    };
    sandbox::check()?;
    if scenarios.iter().any(|one| one.spec.uses_previous_release) {
        // A build needs the network, which a sandbox lacks.
        previous_programs()?;
    }
    let minutes = Some(arguments.minutes.as_str()).filter(|minutes| !minutes.is_empty());
    let minutes: Option<u64> = minutes.map(str::parse).transpose().context("MINUTES")?;
    let end = Instant::now() + Duration::from_mins(minutes.unwrap_or(0).min(100_000));
    print_line(&HEADER.to_string());
    let results = run_all(&scenarios, end)?;
    let failed = results.iter().filter(|passed| !**passed).count();
    let passed = results.len() - failed;
    print_line(&format!("{passed} passed, {failed} failed"));
    Ok(failed == 0)
}

/// Runs every scenario once, several in parallel, and repeats them until `end` or the first failure. Returns for each
/// run whether it passed.
fn run_all(scenarios: &[&Scenario], end: Instant) -> anyhow::Result<Vec<bool>> {
    let mut results = run_each(scenarios, None)?;
    while Instant::now() < end && !results.contains(&false) {
        results.extend(run_each(scenarios, Some(end))?);
    }
    Ok(results)
}

/// Runs one round, and starts no scenario after `end`.
fn run_each(scenarios: &[&Scenario], end: Option<Instant>) -> anyhow::Result<Vec<bool>> {
    let next = AtomicUsize::new(0);
    let work = || -> anyhow::Result<Vec<bool>> {
        let mut results = Vec::new();
        while let Some(scenario) = scenarios.get(next.fetch_add(1, Ordering::Relaxed))
            && end.is_none_or(|end| Instant::now() < end)
        {
            let is_verbose = scenarios.len() == 1;
            let report = run_inside(scenario, is_verbose)?;
            let mut text = Row::of(scenario.name, &report).to_string();
            if report.violated > 0 {
                text.push('\n');
                if !is_verbose {
                    text.push_str(&tail(&report.story));
                }
                text.push_str(&explain(scenario, &report)?);
            }
            print_line(&text);
            results.push(report.violated == 0);
        }
        Ok(results)
    };
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let threads = (processors / CPUS_PER_RUN).max(1);
    thread::scope(|scope| {
        let threads: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        let mut results = Vec::new();
        for thread in threads {
            let joined = thread.join().map_err(|_panic| anyhow!("a run panicked"));
            results.extend(joined??);
        }
        Ok(results)
    })
}

/// Returns the scenarios to run, or `None` if a simulated one was requested.
fn selected_scenarios(arguments: &Arguments) -> anyhow::Result<Option<Vec<&'static Scenario>>> {
    let name = arguments.scenario.as_str();
    let is_simulated = include_str!("../../README.md").contains(&format!("`sim: {name}`"));
    if !arguments.seed.is_empty() {
        ensure!(is_simulated, "SEED needs the SCENARIO of a simulated run");
        return Ok(None);
    }
    if name.is_empty() {
        let all = SCENARIOS.iter();
        return Ok(Some(
            all.filter(|one| one.is_short || !arguments.short).collect(),
        ));
    }
    let scenario = by_name(name);
    ensure!(
        scenario.is_some() || is_simulated,
        "there is no scenario {name}: see chaos-tests/README.md"
    );
    Ok(scenario.map(|scenario| vec![scenario]))
}

/// Output directory of all runs.
fn output_root() -> anyhow::Result<PathBuf> {
    let here = env::current_exe()?;
    let here = here
        .parent()
        .context("the executable has no parent directory")?;
    Ok(here.join("chaos"))
}

/// Output directory of one run.
fn run_dir(scenario: &Scenario) -> anyhow::Result<PathBuf> {
    Ok(output_root()?.join(scenario.name))
}

fn report_file(dir: &Path) -> PathBuf {
    dir.join("report.json")
}

fn run_inside(scenario: &Scenario, is_verbose: bool) -> anyhow::Result<Report> {
    let dir = run_dir(scenario)?;
    if dir.exists() {
        fs::remove_dir_all(&dir)?;
    }
    fs::create_dir_all(&dir)?;
    let exit = sandbox::run_inside(scenario.name, is_verbose);
    let report = match fs::read(report_file(&dir)) {
        Ok(report) => serde_json::from_slice(&report)?,
        Err(_missing) => {
            let reason =
                exit.map_or_else(|error| format!("{error:#}"), |status| status.to_string());
            Report::missing(format!("the run exited without a report: {reason}"))
        }
    };
    if report.violated == 0 {
        fs::remove_dir_all(&dir)?;
    }
    Ok(report)
}

/// Runs the scenario that [`run_inside`] named.
fn inside(arguments: &Arguments) -> anyhow::Result<bool> {
    sandbox::prepare()?;
    // An error means that a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let scenario = by_name(&arguments.scenario).context("unknown scenario")?;
    let dir = run_dir(scenario)?;
    let report = runner::run(scenario, &dir, sandbox::is_verbose());
    fs::write(report_file(&dir), serde_json::to_vec(&report)?)?;
    Ok(true)
}

/// Formats the last lines of the timeline.
fn tail(story: &[String]) -> String {
    let last = &story[story.len().saturating_sub(TAIL_LINES)..];
    last.iter().map(|line| format!("  {line}\n")).collect()
}

fn explain(scenario: &Scenario, report: &Report) -> anyhow::Result<String> {
    let violations = report.violations.iter();
    let mut text: Vec<String> = violations.map(|what| format!("violated: {what}")).collect();
    text.push(format!("logs: {}", run_dir(scenario)?.display()));
    text.push(format!("again: make chaos SCENARIO={}", scenario.name));
    Ok(text.join("\n"))
}

fn print_line(text: &str) {
    // Stdout is closed; the exit code still reports the result.
    let _ = writeln!(io::stdout().lock(), "{text}");
}
