//! Findings about the cluster's CA and the join bundles.

use std::time::Duration;

use tidegate_identity::utc;
use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::{AuthorityRecord, EnvironmentId, TokenRecord, query};

use super::{
    authority_renewal::expiry_if_due,
    doctor::{CheckContext, CheckResult, HOUR_MS, finding, warning},
};

/// The most rotations that a member can follow at once.
const ROTATIONS_MAX: usize = 6;
/// Warning threshold for join token expiry, which gives operators time to replace the token.
pub(super) const JOIN_TOKEN_WARNING_MS: u64 = 14 * 24 * HOUR_MS;

pub(super) fn expiry(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    if let Some(expiry) = expiry_if_due(context.state)? {
        let date = utc(expiry).date();
        found.push(finding(
            Severity::Warning,
            FindingCode::AuthorityExpiry,
            format!("the cluster's CA is valid until {date}, and has not been renewed"),
            "see the cause in the leader's log, or run: tidegate cluster rotate ca",
        ));
    }
    Ok(())
}

pub(super) fn join_bundles(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let (state, tokens) = (context.state, context.join_tokens);
    let authorities =
        query::resources::<AuthorityRecord>(state, EnvironmentId::NONE, None, query::PAGE_MAX)?
            .items;
    let limit_ms = authorities
        .iter()
        .nth_back(ROTATIONS_MAX - 1)
        .map_or(0, |authority| authority.created_ms);
    let outdated = tokens.iter().filter(|token| token.created_ms < limit_ms);
    found.extend(warning(
        FindingCode::JoinBundleOutdated,
        &format!(
            "the CA was rotated {ROTATIONS_MAX} times or more since these join tokens were created"
        ),
        outdated.map(|token| token.id.as_str()),
        "their bundles stop working; create new ones, then: tidegate token revoke ID",
    ));
    Ok(())
}

pub(super) fn join_tokens(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    for token in context.join_tokens {
        let left_ms = token.expires_ms.unwrap_or(u64::MAX);
        let left_ms = left_ms.saturating_sub(context.now_ms);
        if left_ms > JOIN_TOKEN_WARNING_MS {
            continue;
        }
        let TokenRecord { id, name, .. } = token;
        let expiry = match left_ms / HOUR_MS {
            0 => "has expired, or is about to".to_owned(),
            hours => {
                let left = Duration::from_secs(hours * 3600);
                format!("expires in {}", humantime::format_duration(left))
            }
        };
        let message =
            format!("the join token {id} ({name}) {expiry}: edges cannot join with it after that");
        let remedy = format!(
            "replace the join bundle that new edges use (tidegate token create), then: tidegate token revoke {id}"
        );
        found.push(finding(
            Severity::Warning,
            FindingCode::JoinTokenExpiry,
            message,
            remedy,
        ));
    }
    Ok(())
}
