//! The condition `QUOTA_USAGE`, on the counters of the policy `quota`. Rate limits fill up in normal use.

use tidegate_control_quota::KeyParts;
use tidegate_proto::admin::v1::{ListQuotasResponse, Quota};

use super::verdict::{Verdict, listing};

/// Precedes the period at the end of the key of a quota.
pub(super) const KEY_MARK: &str = ":q:";

/// Returns the usage in percent. A new owner of a counter learns its limit with the next request.
pub(super) fn usage(quota: &Quota) -> Option<f64> {
    (quota.limit > 0).then(|| quota.spent as f64 * 100.0 / quota.limit as f64)
}

/// Returns the fullest quota that is above the threshold, of these plans or of any. Otherwise returns the verdict.
pub(super) fn exceeded<'a>(
    listed: &'a ListQuotasResponse,
    plans: Option<&[String]>,
    above: f64,
) -> Result<&'a Quota, Verdict> {
    let is_watched = |quota: &Quota| {
        let plan = KeyParts::of(&quota.key).plan;
        let policy = quota.key.rsplit(':').nth(1);
        policy == Some(KEY_MARK.trim_matches(':'))
            && plans.is_none_or(|plans| plans.iter().any(|id| id == plan))
    };
    let mut fullest_first = listed.quotas.iter();
    let found = fullest_first.find(|quota| is_watched(quota) && usage(quota) > Some(above));
    found.ok_or_else(
        || match listing("nodes that do not respond", &listed.silent_nodes) {
            Some(reason) => Verdict::Unknown(reason),
            None if is_crowded(listed, above) => {
                Verdict::Unknown("too many other counters are above the threshold".to_owned())
            }
            None => Verdict::Clear(format!("no quota is above {above} %")),
        },
    )
}

/// Whether counters above the threshold may be missing from a list.
pub(super) fn is_crowded(listed: &ListQuotasResponse, above: f64) -> bool {
    let last = listed.quotas.last().and_then(usage);
    listed.total > listed.quotas.len() as u64 && last.is_none_or(|usage| usage > above)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_quotas_of_the_plans_count_and_unlisted_counters_are_unknown() {
        let plans = ["gold".to_owned()];
        for (key, spent, total, silent_nodes, expected) in [
            ("gold/s:q:1m", 81, 1, vec![2], 'h'),
            ("gold/s:q:1m", 80, 9, vec![], 'c'),
            ("gold/s:q:1m", 80, 1, vec![2], '?'),
            ("gold/s:q:custom:rl:9/1s", 99, 1, vec![], 'c'),
            ("other/s:q:1m", 99, 1, vec![], 'c'),
            ("other/s:q:1m", 99, 9, vec![], '?'),
        ] {
            let quota = Quota {
                key: key.to_owned(),
                limit: 100,
                spent,
                ..Quota::default()
            };
            let listed = ListQuotasResponse {
                quotas: vec![quota],
                total,
                silent_nodes,
                revision: 0,
            };
            let found = exceeded(&listed, Some(&plans), 80.0).err();
            let letter = found.map_or('h', |verdict| verdict.letter());
            assert_eq!(letter, expected, "{key} {spent}");
        }
    }
}
