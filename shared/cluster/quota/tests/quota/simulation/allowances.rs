//! Quiet clients in distant regions, and limits that hold although edges admit requests before they report them.
//!
//! `cargo test -p tidegate-quota --test quota allowances -- --nocapture` prints the figures.

use std::env;

use tidegate_quota::mode::Mode;

use super::{
    random::Random,
    scenarios::{admitted, fault_free, plan},
    world::{Plan, Rule, World},
};

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 86_400_000;

/// The time in which edges get their first permits.
const START_MS: u64 = 4000;

fn faulty(seed: u64, without: Option<Rule>) -> Result<World, String> {
    let mut random = Random(seed);
    let plan = Plan {
        edges: random.within(1, 12) as usize,
        limit: random.pick(&[11, 24, 44, 100, 200]),
        length_ms: random.pick(&[1500, 3000, 12_000, 60_000]),
        mode: Mode::Lease,
        requests_per_s: random.pick(&[3, 10, 30, 100]),
        fault_interval_ms: random.pick(&[1000, 4000]),
        has_allowances: true,
        ..plan(seed, without)
    };
    let mut world = World::new(plan.clone(), seed);
    world.run_until(30_000);
    match world.verdict() {
        Ok(()) => Ok(world),
        Err(error) => Err(format!("seed {seed}: {error}\n{plan:?}")),
    }
}

#[test]
fn no_window_overshoots_while_edges_join_crash_and_are_cut_off() {
    let (mut windows, mut full, mut from_allowances) = (0, 0, 0);
    for seed in 0..env::var("QUOTA_SEEDS").map_or(3000, |seeds| seeds.parse().unwrap()) {
        let world = faulty(seed, None).unwrap();
        from_allowances += world.oracle.from_allowances.len();
        for (_, count, bound) in world.oracle.counts(0).unwrap() {
            windows += 1;
            full += usize::from(count == bound);
        }
    }
    assert!(
        full > windows / 20,
        "only {full} of {windows} reached their limit"
    );
    assert!(
        from_allowances > windows,
        "{from_allowances} requests in {windows} windows"
    );
}

#[test]
#[ignore = "tests the simulator: make chaos"]
fn soak_disabling_any_rule_overshoots() {
    for rule in [
        Rule::Escrow,
        Rule::Confirmation,
        Rule::LowMarks,
        Rule::InheritedPermits,
    ] {
        assert!(
            (0..20_000).any(|seed| faulty(seed, Some(rule)).is_err()),
            "no seed fails without the rule {rule:?}"
        );
    }
}

/// Regions that are 90 to 280 ms apart. The owner is always in another one, and its commits cross regions twice.
fn distant(edges: usize, limit: u64, length_ms: u64) -> Plan {
    Plan {
        edges,
        limit,
        length_ms,
        delay_us: (45_000, 140_000),
        round_trip_ms: 280,
        has_allowances: true,
        ..fault_free()
    }
}

/// Returns the percentage of waiting requests, and the reports for each request, of one client for each of several intervals.
fn quiet_clients(plan: &Plan) -> (f64, f64) {
    let (mut requests, mut waited, mut reports) = (0, 0, 0);
    let intervals_ms = [1000, 1250, 2000, 3000, 5000, 10_000, 30_000, 60_000];
    for client_interval_ms in intervals_ms {
        // Each client calls 100 times, which is below half of all limits but the smallest.
        if plan.length_ms == MINUTE_MS && MINUTE_MS / client_interval_ms > plan.limit / 2 {
            continue;
        }
        let mut world = World::new(
            Plan {
                client_interval_ms,
                ..plan.clone()
            },
            client_interval_ms,
        );
        world.run_until(START_MS);
        world.start_client();
        world.run_until(START_MS + 100 * client_interval_ms - 1);
        world.verdict().unwrap();
        requests += world.requested;
        waited += world.waited;
        reports += world.reports;
    }
    let ratio = |count: u64| f64::from(count as u32) / f64::from(requests as u32);
    (100.0 * ratio(waited), ratio(reports))
}

#[test]
#[expect(clippy::print_stdout, reason = "the manual quotes these figures")]
fn quiet_clients_do_not_wait_and_cost_fewer_reports() {
    for (edges, limit, length_ms, percent_max) in [
        (24, 1000, MINUTE_MS, 1.0),
        (24, 10_000, DAY_MS, 1.0),
        (3, 100, MINUTE_MS, 5.0),
    ] {
        let plan = distant(edges, limit, length_ms);
        let (waited, reports) = quiet_clients(&plan);
        let before = quiet_clients(&Plan {
            has_allowances: false,
            ..plan
        });
        println!(
            "{edges} edges, {limit} in {length_ms} ms: {waited:.1} % wait, {reports:.2} reports each; with leases alone {:.1} % and {:.2}",
            before.0, before.1
        );
        assert!(waited <= percent_max && reports < 1.2);
        assert!(before.0 > 30.0 && before.1 > 3.0);
    }
}

#[test]
fn a_client_gets_exactly_its_limit_at_one_edge_or_at_all() {
    for (edges, limit) in [(24, 1000), (3, 100), (3, 11)] {
        for (first_percent, requests_per_s) in [(100, 50), (100, 2000), (4, 50), (4, 2000)] {
            let plan = Plan {
                first_percent,
                requests_per_s,
                ..distant(edges, limit, MINUTE_MS)
            };
            let mut world = World::new(plan.clone(), 1);
            world.run_until(170_000);
            world.verdict().unwrap();
            let counts = world.oracle.counts(0).unwrap();
            assert!(
                counts.iter().all(|(_, count, _)| *count == limit),
                "{counts:?}: {plan:?}"
            );
            assert_eq!(world.undecided, 0, "`onUnreachable` decided: {plan:?}");
        }
    }
}

#[test]
fn a_silent_edge_costs_its_allowance_only_in_the_running_window() {
    for is_crashed in [true, false] {
        let plan = Plan {
            first_percent: 100,
            requests_per_s: 4,
            ..distant(3, 100, MINUTE_MS)
        };
        let mut world = World::new(plan, 1);
        world.run_until(START_MS);
        if is_crashed {
            world.crash_edge(2);
        } else {
            world.cut_off_edge(2, 200_000);
        }
        world.run_until(55_000);
        assert!((92..100).contains(&admitted(&world, 0, 55_000)));
        world.run_until(115_000);
        assert_eq!(world.oracle.counts(0).unwrap()[1].1, 100);
    }
}

#[test]
fn an_edge_that_returns_or_stops_costs_nothing() {
    let plan = Plan {
        first_percent: 100,
        requests_per_s: 4,
        ..distant(3, 100, MINUTE_MS)
    };
    let mut world = World::new(plan, 1);
    world.run_until(START_MS);
    world.stop_edge(1);
    world.cut_off_edge(2, 40_000);
    world.run_until(55_000);
    assert_eq!(admitted(&world, 0, 55_000), 100);
}
