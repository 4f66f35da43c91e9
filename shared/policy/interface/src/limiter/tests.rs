//! Windows, counting and the bounds of the local limiter.

use std::{sync::Arc, time::Duration};

use jiff::tz::TimeZone;
use proptest::prelude::*;
use tidegate_quota::{
    edge::DEBT_WINDOWS_MAX,
    mode::{Mode, Unreachable},
};

use super::{
    interface::{Decision, LimitCheck, LimitRequest, Limiter, RateLimitStatus},
    local::LocalLimiter,
    window::Window,
};

/// Returns whether the request is allowed, the count, and the window's reset time.
fn take(limiter: &LocalLimiter, key: &str, limit: u64, now_ms: u64) -> (bool, u64, u64) {
    weighed(limiter, key, limit, now_ms, 1)
}

fn request(key: &str, limit: u64, now_ms: u64, weight: u64) -> LimitRequest<'_> {
    LimitRequest {
        key,
        secret: None,
        tenant: "",
        limit,
        window: Window::Millis(1000),
        weight,
        now_ms,
        mode: Mode::Local,
        unreachable: Unreachable::Open,
    }
}

fn weighed(
    limiter: &LocalLimiter,
    key: &str,
    limit: u64,
    now_ms: u64,
    weight: u64,
) -> (bool, u64, u64) {
    match limiter.take(&request(key, limit, now_ms, weight)) {
        LimitCheck::Decided(Decision {
            is_allowed,
            status: Some(RateLimitStatus { count, reset_ms }),
        }) => (is_allowed, count, reset_ms),
        other => panic!("a local limiter counts at once: {other:?}"),
    }
}

#[test]
fn the_first_take_opens_a_window_and_its_end_opens_the_next() {
    let limiter = LocalLimiter::default();
    for (now_ms, is_allowed, count, reset_ms) in [
        (5_000, true, 1, 6_000),
        (5_400, true, 2, 6_000),
        (5_999, false, 2, 6_000),
        (6_000, true, 1, 7_000),
        (9_500, true, 1, 10_500),
    ] {
        let expected = (is_allowed, count, reset_ms);
        assert_eq!(take(&limiter, "k", 2, now_ms), expected, "at {now_ms}");
    }
}

#[test]
fn keys_are_counted_apart_and_a_new_limit_holds_at_once() {
    let limiter = LocalLimiter::default();
    assert_eq!(take(&limiter, "a", 1, 0), (true, 1, 1000));
    assert_eq!(take(&limiter, "b", 1, 0), (true, 1, 1000));
    assert_eq!(take(&limiter, "a", 1, 0), (false, 1, 1000));
    assert_eq!(take(&limiter, "a", 3, 0), (true, 2, 1000));
}

#[test]
fn weights_add_up_and_rejections_do_not_count() {
    let limiter = LocalLimiter::default();
    assert_eq!(weighed(&limiter, "k", 10, 0, 7), (true, 7, 1000));
    assert_eq!(weighed(&limiter, "k", 10, 0, 4), (false, 7, 1000));
    assert_eq!(
        weighed(&limiter, "k", u64::MAX, 0, u64::MAX),
        (false, 7, 1000)
    );
    assert_eq!(weighed(&limiter, "k", 10, 0, 3), (true, 10, 1000));
    assert_eq!(weighed(&limiter, "k", 10, 0, 0), (true, 10, 1000));
}

#[test]
fn excess_charge_fills_later_windows() {
    let limiter = LocalLimiter::default();
    for (now_ms, weight, pause_ms) in [
        (5_000, 60, 0),
        (5_200, 40, 0),
        // The window that begins at 6,000 has to open.
        (5_300, 1, 700),
        (5_400, 99, 600),
        (5_500, 1, 1500),
        (7_000, 0, 0),
        // More than three windows.
        (7_100, 350, 2900),
        (10_000, 0, 0),
        (60_000, 100, 0),
    ] {
        let pause = limiter.charge_now(&request("k", 100, now_ms, weight));
        assert_eq!(pause, Duration::from_millis(pause_ms), "at {now_ms}");
    }
    let max = limiter.charge_now(&request("k", 0, 60_000, u64::MAX));
    assert_eq!(max, Duration::from_secs(DEBT_WINDOWS_MAX));
}

#[test]
fn debt_is_capped() {
    let limiter = LocalLimiter::default();
    let charge = |now_ms| limiter.charge_now(&request("k", 100, now_ms, 100));
    for _ in 0..1000 {
        charge(0);
    }
    assert_eq!(charge(0), Duration::from_secs(DEBT_WINDOWS_MAX));
    assert_eq!(charge(1000 + DEBT_WINDOWS_MAX * 1000), Duration::ZERO);
}

proptest! {
    #[test]
    fn honouring_pauses_keeps_the_limit(
        limit in 1..1000_u64,
        shares in prop::collection::vec((1..DEBT_WINDOWS_MAX * 1000, 0..500_u64), 1..200),
    ) {
        let limiter = LocalLimiter::default();
        let (mut now_ms, mut charged) = (0, 0);
        for (thousandths, idle_ms) in shares {
            let weight = (limit * thousandths / 1000).max(1);
            // All but the last are paid.
            let windows = now_ms / 1000 + 1;
            prop_assert!(charged <= windows * limit, "{charged} until {now_ms}");
            charged += weight;
            let pause = limiter.charge_now(&request("k", limit, now_ms, weight));
            now_ms += u64::try_from(pause.as_millis()).unwrap() + idle_ms;
        }
    }
}

#[test]
fn sweeps_expired_windows_and_bounds_keys() {
    let limiter = LocalLimiter::new(4096);
    for index in 0..20_000_u64 {
        take(&limiter, &format!("key-{index}"), 1, 0);
    }
    assert!(limiter.len() <= 4096, "{}", limiter.len());
    for index in 0..20_000_u64 {
        take(
            &limiter,
            &format!("later-{index}"),
            1,
            10_000 + index * 1000,
        );
    }
    assert!(limiter.len() <= 64 * 64, "{}", limiter.len());
}

#[test]
fn a_flood_of_keys_leaves_other_tenants_alone() {
    let limiter = LocalLimiter::new(8192);
    let is_allowed = |tenant: &str, key: &str| {
        let request = request(key, 1, 0, 1);
        limiter
            .take_now(&LimitRequest { tenant, ..request })
            .is_allowed
    };
    let clients: Vec<String> = (0..1000).map(|client| format!("client-{client}")).collect();
    let (early, late) = clients.split_at(700);
    assert!(early.iter().all(|client| is_allowed("shop", client)));
    for number in 0..100_000 {
        assert!(is_allowed("flooded", &format!("key-{number}")));
    }
    assert!(late.iter().all(|client| is_allowed("shop", client)));
    assert!(limiter.len() <= 8192, "{}", limiter.len());
    assert!(!clients.iter().any(|client| is_allowed("shop", client)));
}

#[test]
fn threads_lose_no_take() {
    let limiter = Arc::new(LocalLimiter::default());
    let threads: Vec<_> = (0..8)
        .map(|_| {
            let limiter = Arc::clone(&limiter);
            std::thread::spawn(move || {
                for _ in 0..1000 {
                    take(&limiter, "shared", u64::MAX, 0);
                }
            })
        })
        .collect();
    for thread in threads {
        thread.join().unwrap();
    }
    assert_eq!(take(&limiter, "shared", u64::MAX, 0), (true, 8001, 1000));
}

fn instant(text: &str) -> u64 {
    let instant: jiff::Timestamp = text.parse().unwrap();
    u64::try_from(instant.as_millisecond()).unwrap()
}

#[test]
fn days_and_months_follow_the_calendar_of_the_time_zone() {
    let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
    for (window, begin, end) in [
        // The clock is put forward: this day has 23 hours.
        (
            Window::Days(1),
            "2026-03-28T12:00:00Z",
            "2026-03-29T11:00:00Z",
        ),
        (
            Window::Days(7),
            "2026-06-01T08:30:00Z",
            "2026-06-08T08:30:00Z",
        ),
        (
            Window::Months(1),
            "2026-01-31T10:00:00Z",
            "2026-02-28T10:00:00Z",
        ),
        // Winter to summer time.
        (
            Window::Months(1),
            "2026-03-15T10:00:00Z",
            "2026-04-15T09:00:00Z",
        ),
        (
            Window::Months(12),
            "2026-05-05T00:00:00Z",
            "2027-05-05T00:00:00Z",
        ),
        (
            Window::Millis(1),
            "2026-05-05T00:00:00Z",
            "2026-05-05T00:00:00.001Z",
        ),
    ] {
        let found = window.end_ms_in(instant(begin), &zone);
        assert_eq!(found, Some(instant(end)), "{window:?} from {begin}");
    }
}

#[test]
fn a_window_beyond_the_calendar_has_no_end() {
    assert_eq!(Window::Months(u32::MAX).end_ms(0), None);
    assert_eq!(Window::Days(1).end_ms(u64::MAX), None);
    assert_eq!(Window::Millis(2).end_ms(u64::MAX), None);
}

proptest! {
    /// Compares against the simplest model: one map from keys to windows.
    #[test]
    fn takes_agree_with_a_plain_model(
        takes in prop::collection::vec((0..20_u8, 0..300_u64, 0..4_u64), 1..400),
    ) {
        let limiter = LocalLimiter::default();
        let mut model = std::collections::HashMap::new();
        let mut now_ms = 0;
        for (key, pause, weight) in takes {
            now_ms += pause;
            let window = model.entry(key).or_insert((0, now_ms + 1000));
            if window.1 <= now_ms {
                *window = (0, now_ms + 1000);
            }
            let is_allowed = window.0 + weight <= 5;
            if is_allowed {
                window.0 += weight;
            }
            let found = weighed(&limiter, &key.to_string(), 5, now_ms, weight);
            prop_assert_eq!(found, (is_allowed, window.0, window.1));
        }
    }
}

#[test]
fn long_keys_count_by_their_size() {
    let limiter = LocalLimiter::new(4096);
    for number in 0..4096 {
        take(&limiter, &format!("{number:1000}"), 1, 0);
    }
    assert!(limiter.len() <= 1024, "{}", limiter.len());
}
