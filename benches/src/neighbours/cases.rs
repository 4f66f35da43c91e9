//! The kinds of load on the noisy API.

use super::client::{Pace, Request};

pub(super) const MIB: usize = 1 << 20;
/// How many times the memory budget a case offers.
pub(super) const OVERLOAD: usize = 10;
/// Just below the default limit for a buffered body.
pub(super) const LARGE_MIB: usize = 9;
pub(super) const CACHED_MIB: usize = 1;
const COSTLY_MIB: usize = 2;
/// The edge's limit for one cache resource.
const CACHE_MAX_MIB: usize = 64;

/// One kind of load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Case {
    Alone,
    Hanging,
    Uploads,
    SlowReaders,
    BufferedReaders,
    CostlyBodies,
    CacheFills,
}

impl Case {
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Alone => "no load",
            Self::Hanging => "hanging backend",
            Self::Uploads => "unfinished uploads",
            Self::SlowReaders => "slow readers",
            Self::BufferedReaders => "slow readers, buffered",
            Self::CostlyBodies => "costly bodies",
            Self::CacheFills => "cache fills",
        }
    }

    /// Returns what each client does.
    pub(super) fn description(self) -> String {
        match self {
            Self::Alone => "nothing".to_owned(),
            Self::Hanging => "calls a path on which the backend never responds".to_owned(),
            Self::Uploads => {
                format!("sends all but the last byte of {LARGE_MIB} MiB to `json-validation`")
            }
            Self::SlowReaders => {
                format!("reads a streamed response of {LARGE_MIB} MiB at 10 KiB/s")
            }
            Self::BufferedReaders => {
                format!("reads a validated response of {LARGE_MIB} MiB at 10 KiB/s")
            }
            Self::CostlyBodies => {
                format!("sends {COSTLY_MIB} MiB of small objects to `json-validation`")
            }
            Self::CacheFills => {
                format!("fetches responses of {CACHED_MIB} MiB, each under a new cache key")
            }
        }
    }

    pub(super) fn applies_to_envoy(self) -> bool {
        matches!(
            self,
            Self::Alone | Self::Hanging | Self::Uploads | Self::SlowReaders
        )
    }

    /// Returns the size of the large body of each exchange, if there is one.
    pub(super) fn body_mib(self) -> Option<usize> {
        match self {
            Self::Alone | Self::Hanging => None,
            Self::Uploads | Self::SlowReaders | Self::BufferedReaders => Some(LARGE_MIB),
            Self::CostlyBodies => Some(COSTLY_MIB),
            Self::CacheFills => Some(CACHED_MIB),
        }
    }

    pub(super) fn clients(self, budget_mib: usize) -> usize {
        match (self, self.body_mib()) {
            (Self::Hanging, _) => 1000,
            // Cached bodies add up without being requested at once.
            (Self::CacheFills, _) => caches(budget_mib),
            (_, Some(mib)) => (OVERLOAD * budget_mib).div_ceil(mib),
            (_, None) => 0,
        }
    }

    /// Returns the request that its clients repeat.
    pub(super) fn request(self) -> Option<Request> {
        Some(match self {
            Self::Alone => return None,
            Self::Hanging => Request::get("/noisy/hang"),
            Self::Uploads => {
                Request::post("/noisy/orders", orders(LARGE_MIB * MIB)).with(Pace::Unfinished)
            }
            Self::SlowReaders => Request::get("/noisy/streamed").with(Pace::SlowReader),
            Self::BufferedReaders => Request::get("/noisy/buffered").with(Pace::SlowReader),
            Self::CostlyBodies => Request::post("/noisy/orders", orders(COSTLY_MIB * MIB)),
            Self::CacheFills => Request::get("/noisy/cached"),
        })
    }
}

/// Returns how many cache resources could hold the whole load. Each client fills one.
pub(super) fn caches(budget_mib: usize) -> usize {
    (OVERLOAD * budget_mib).div_ceil(CACHE_MAX_MIB)
}

/// Returns a JSON array of small objects, of about this many bytes.
pub(super) fn orders(bytes: usize) -> String {
    let order = r#"{"id":1234567,"sku":"AB-1234","quantity":2,"tags":["new","gift"]}"#;
    format!("[{}]", vec![order; bytes / (order.len() + 1)].join(","))
}
