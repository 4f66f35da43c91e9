//! Decides which traces are recorded.

use std::num::NonZeroU32;

use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use opentelemetry::trace::{SpanKind, TraceId};
use opentelemetry_sdk::trace::{Sampler as SdkSampler, SamplingDecision, ShouldSample as _};

/// The sampling settings.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sampling {
    /// Whether a caller's decision is followed.
    pub is_parent_based: bool,
    /// The share of all other traces that is recorded, from 0 to 1.
    pub ratio: f64,
    /// Maximum number of traces per second in this process, including those that callers ask for.
    pub rate_limit: Option<NonZeroU32>,
}

impl Default for Sampling {
    fn default() -> Self {
        Self {
            is_parent_based: true,
            ratio: 1.0,
            rate_limit: None,
        }
    }
}

#[derive(Debug)]
pub(crate) struct Sampler {
    is_parent_based: bool,
    ratio: SdkSampler,
    limiter: Option<DefaultDirectRateLimiter>,
}

impl Sampler {
    pub(crate) fn new(sampling: Sampling) -> Self {
        Self {
            is_parent_based: sampling.is_parent_based,
            ratio: SdkSampler::TraceIdRatioBased(sampling.ratio),
            limiter: sampling
                .rate_limit
                .map(Quota::per_second)
                .map(RateLimiter::direct),
        }
    }

    /// Follows `parent`, the caller's decision, or else applies the ratio to `id`.
    pub(crate) fn samples(&self, parent: Option<bool>, id: TraceId) -> bool {
        let is_wanted = parent.filter(|_| self.is_parent_based).unwrap_or_else(|| {
            let result = self
                .ratio
                .should_sample(None, id, "", &SpanKind::Internal, &[], &[]);
            result.decision == SamplingDecision::RecordAndSample
        });
        is_wanted
            && self
                .limiter
                .as_ref()
                .is_none_or(|limiter| limiter.check().is_ok())
    }
}
