//! How the edges share a limit, as a step configures it.

use tidegate_policy::{ConfigError, Mode, Unreachable, Window};

use super::config::{ErrorStrategy, OnUnreachable, SharingMode};

/// Shortest interval in which edges merge: with a shorter one they do little else.
const MERGE_MS_MIN: u64 = 100;

/// How long an edge goes on at its last share if nothing is said.
const LAST_LEASE_MS: u64 = 30_000;

/// What a step says about it, Gravitee's words included.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SharingConfig {
    pub(crate) mode: Option<SharingMode>,
    pub(crate) is_async: bool,
    pub(crate) merge_interval_ms: Option<u64>,
    pub(crate) on_unreachable: Option<OnUnreachable>,
    pub(crate) last_lease_ms: Option<u64>,
    pub(crate) error_strategy: ErrorStrategy,
}

/// How the edges share a limit, and what one does that is alone.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sharing {
    plan: Plan,
    pub(crate) unreachable: Unreachable,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Plan {
    Fixed(Mode),
    /// Merging as often as the window needs. `is_wanted`: the step names the mode, so that no other may take its place.
    Merging {
        is_wanted: bool,
    },
}

impl Sharing {
    /// Reads what a step says, and refuses what contradicts itself.
    pub(crate) fn compile(config: &SharingConfig) -> Result<Self, ConfigError> {
        let plan = match (config.mode, config.merge_interval_ms) {
            (Some(SharingMode::Async), None) => Plan::Merging { is_wanted: true },
            (None, None) if config.is_async => Plan::Merging { is_wanted: false },
            (None, Some(merge_ms)) if config.is_async => merging(merge_ms)?,
            (Some(SharingMode::Async), Some(merge_ms)) => merging(merge_ms)?,
            (mode, Some(merge_ms)) => {
                let mode = mode.unwrap_or_default().name();
                let expected = format!("nothing, because only the mode async merges, not {mode}");
                return Err(number("mergeIntervalMs", merge_ms, expected));
            }
            (Some(mode), None) if config.is_async => {
                let expected = "false, or the mode async";
                let found = format!("true with the mode {}", mode.name());
                return Err(ConfigError::new("async", found, expected));
            }
            (Some(SharingMode::Local), None) => Plan::Fixed(Mode::Local),
            (Some(SharingMode::Exact), None) => Plan::Fixed(Mode::Exact),
            (Some(SharingMode::Lease) | None, None) => Plan::Fixed(Mode::Lease),
        };
        Ok(Self {
            plan,
            unreachable: unreachable(config)?,
        })
    }

    /// Checks that the bound of the mode means something for a window that is known at deployment.
    pub(crate) fn check(self, window: Window) -> Result<(), ConfigError> {
        let window_ms = least_ms(window);
        match self.plan {
            Plan::Fixed(mode) => mode.check(window_ms).map_err(|error| {
                let least_ms = error.least_ms;
                let expected = format!(
                    "a shorter interval or another mode: {window_ms} ms are counted at a time, and this interval needs \
                     {least_ms} ms"
                );
                number("mergeIntervalMs", error.merge_ms, expected)
            }),
            Plan::Merging { is_wanted: true } if Mode::merging(window_ms) == Mode::Lease => {
                let expected =
                    format!("another mode: {window_ms} ms are counted at a time, too short to merge");
                Err(ConfigError::new("mode", "async", expected))
            }
            Plan::Merging { .. } => Ok(()),
        }
    }

    /// The mode for a window.
    pub(crate) fn mode(self, window: Window) -> Mode {
        match self.plan {
            Plan::Fixed(mode @ Mode::Async { .. }) if mode.check(least_ms(window)).is_ok() => mode,
            // The window was computed for this request and is too short for the interval.
            Plan::Merging { .. } | Plan::Fixed(Mode::Async { .. }) => {
                Mode::merging(least_ms(window))
            }
            Plan::Fixed(mode) => mode,
        }
    }
}

/// The length of a window. One of the calendar is longer than any bound asks for.
fn least_ms(window: Window) -> u64 {
    match window {
        Window::Millis(length) => length,
        Window::Days(_) | Window::Months(_) => u64::MAX,
    }
}

fn merging(merge_ms: u64) -> Result<Plan, ConfigError> {
    if merge_ms < MERGE_MS_MIN {
        let expected = format!("at least {MERGE_MS_MIN}");
        return Err(number("mergeIntervalMs", merge_ms, expected));
    }
    Ok(Plan::Fixed(Mode::Async { merge_ms }))
}

fn unreachable(config: &SharingConfig) -> Result<Unreachable, ConfigError> {
    let chosen = OnUnreachable::chosen(config.on_unreachable, config.error_strategy);
    match (chosen, config.last_lease_ms) {
        (OnUnreachable::LastLease, for_ms) => Ok(Unreachable::LastLease {
            for_ms: for_ms.unwrap_or(LAST_LEASE_MS),
        }),
        (_, Some(for_ms)) => {
            let expected = "nothing, unless onUnreachable is last_lease".to_owned();
            Err(number("lastLeaseMs", for_ms, expected))
        }
        (OnUnreachable::Closed, None) => Ok(Unreachable::Closed),
        (OnUnreachable::Open, None) => Ok(Unreachable::Open),
    }
}

fn number(path: &str, found: u64, expected: String) -> ConfigError {
    ConfigError::new(path, found.to_string(), expected)
}
