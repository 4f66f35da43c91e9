//! An edge leases far enough ahead that a steady client does not wait for a distant owner.

use std::collections::VecDeque;

use tidegate_quota::{
    CounterId, EdgeId, TenantId,
    edge::{AcquireAttempt, Bounds, FastPathResult, LeasedTokens, LimitSpec, QuotaDecision},
    mode::{Mode, Unreachable},
    owner::{self, Effect, Input, OwnerEpoch, ShardState},
};

const ONE_WAY_MS: u64 = 40;
const WARM_UP_MS: u64 = 3000;

/// Returns how many requests after the warm-up find no token, at half the rate that the limit allows.
fn requests_without_token(length_ms: u64, per_second: u64) -> u64 {
    let limit = 2 * per_second * length_ms / 1000;
    let spec = LimitSpec {
        tenant: TenantId(1),
        limit,
        length_ms,
        mode: Mode::Lease,
        unreachable: Unreachable::Closed,
    };
    let epoch = OwnerEpoch {
        epoch: 1,
        is_inherited: false,
        margin_ms: 0,
    };
    let (edge, mut owner) = (
        LeasedTokens::new(Bounds::of(16)),
        ShardState::new(epoch, owner::Bounds::default(), [], 0),
    );
    let (mut inputs, mut grants, mut missed) = (VecDeque::new(), VecDeque::new(), 0);
    for now_ms in 1..70_000 {
        owner.handle(Input::Confirmed { at_ms: now_ms }, now_ms);
        while let Some((_, input)) = inputs.pop_front_if(|(due_ms, _)| *due_ms <= now_ms) {
            for effect in owner.handle(input, now_ms) {
                match effect {
                    Effect::Grant(_, grant) => grants.push_back((now_ms + ONE_WAY_MS, grant)),
                    Effect::Reserve(mark) => inputs.push_front((now_ms, Input::Reserved(mark))),
                }
            }
        }
        while let Some((_, grant)) = grants.pop_front_if(|(due_ms, _)| *due_ms <= now_ms) {
            edge.apply_grant(&grant, now_ms);
        }
        for _request in (now_ms - 1) * per_second / 1000..now_ms * per_second / 1000 {
            let has_token = matches!(
                edge.try_acquire(CounterId(1), limit, 1, now_ms),
                FastPathResult::Allowed(_)
            ) || matches!(
                edge.acquire(CounterId(1), &spec, 1, AcquireAttempt::First, now_ms),
                QuotaDecision::Allowed(_)
            );
            missed += u64::from(!has_token && now_ms > WARM_UP_MS);
        }
        let reports = edge.reports(now_ms).into_iter();
        inputs
            .extend(reports.map(|report| (now_ms + ONE_WAY_MS, Input::Report(EdgeId(1), report))));
    }
    missed
}

#[test]
fn a_steady_client_never_waits() {
    let missed = [1000, 2000, 10_000, 60_000]
        .map(|length_ms| [20, 100, 2000].map(|rate| requests_without_token(length_ms, rate)));
    assert_eq!(missed, [[0; 3]; 4]);
}
