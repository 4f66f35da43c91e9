//! Tests of the documented examples and of invalid modes.

use super::bounds::{Mode, Traffic};

const TRAFFIC: Traffic = Traffic {
    edges: 10,
    elsewhere_per_s: 9000,
    delay_ms: 40,
};

#[test]
fn bounds_are_as_documented() {
    for (mode, expected) in [
        (Mode::Local, 2_700_000),
        (Mode::Lease, 0),
        (Mode::Exact, 0),
        (Mode::Async { merge_ms: 1000 }, 18_720),
        (Mode::merging(60_000), 26_820),
    ] {
        assert_eq!(mode.overshoot(300_000, &TRAFFIC), expected, "{mode:?}");
    }
    for (mode, window_ms, expected) in [
        (Mode::Local, 60_000, 0),
        (Mode::Lease, 60_000, 18_000),
        (Mode::Lease, 1000, 4500),
        (Mode::Exact, 60_000, 720),
        (Mode::Async { merge_ms: 1000 }, 60_000, 0),
    ] {
        assert_eq!(mode.unused(window_ms, &TRAFFIC), expected, "{mode:?}");
    }
}

#[test]
fn chooses_valid_merge_interval() {
    for (window_ms, expected) in [
        (1000, Mode::Lease),
        (10_000, Mode::Async { merge_ms: 200 }),
        (60_000, Mode::Async { merge_ms: 1450 }),
        (86_400_000, Mode::Async { merge_ms: 5000 }),
    ] {
        let mode = Mode::merging(window_ms);
        assert_eq!(mode, expected, "for {window_ms} ms");
        mode.check(window_ms).unwrap();
    }
}

#[test]
fn rejects_interval_too_long_for_window() {
    let error = Mode::Async { merge_ms: 5000 }.check(60_000).unwrap_err();
    assert_eq!(error.window_ms_min, 202_000);
    assert!(
        Mode::Async { merge_ms: u64::MAX }
            .check(u64::MAX - 1)
            .is_err()
    );
    for mode in [Mode::Local, Mode::Lease, Mode::Exact] {
        mode.check(0).unwrap();
    }
}

#[test]
fn owner_change_cost_is_bounded() {
    assert_eq!(Mode::Lease.lost_with_owner(100, 60_000), 13);
    assert_eq!(Mode::Lease.lost_with_owner(100, 1000), 100);
    assert_eq!(Mode::Local.lost_with_owner(100, 60_000), 0);
}
