//! What needs a decision or a repair: approvals, failed webhooks, and keys, subscriptions and certificates that expire.

use tidegate_control_access::Principal;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::access::Permission;
use tidegate_proto::admin::v1::{
    ListSubscriptionIssuesResponse, SubscriptionIssue, subscription_issue::Kind,
};
use tidegate_state::{
    ApplicationRecord, Applications, Collection as _, EnvironmentId, ReadError, Resource,
    ResourceKind, StateReader, SubscriptionRecord, SubscriptionStatus,
    query::{self, PAGE_MAX, Page},
};
use tidegate_telemetry::clock::now_ms;

use super::{
    issue_index::{Indexed, IssueIndex},
    render::{self, Names},
};

/// How long before an expiry it is listed.
const NOTICE_MS: u64 = 30 * 24 * 60 * 60 * 1000;
const PER_KIND_MAX: usize = 20;

/// A node's list of issues. It follows the stored events, so a call reads only what has an issue or has changed.
#[derive(Debug, Default)]
pub struct Issues {
    subscriptions: IssueIndex<SubscriptionRecord>,
    applications: IssueIndex<ApplicationRecord>,
}

impl Issues {
    /// Lists those of the APIs whose subscriptions the caller may read, and of the applications that the caller may read.
    pub(super) fn list(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        environment: &EnvironmentId,
        revision: u64,
    ) -> Result<ListSubscriptionIssuesResponse, AdminError> {
        lookup::environment(state, environment)?;
        let (now_ms, mut found) = (now_ms(), Vec::new());
        let (subscriptions, lacks_subscriptions) =
            self.subscriptions
                .candidates(state, environment, revision)?;
        let visible = principal.visible_apis(environment, Permission::Subscription)?;
        for stored in subscriptions
            .into_iter()
            .filter(|stored| visible.contains(&stored.value.api_id))
        {
            found.extend(
                of_subscription(&stored.value, now_ms).map(|(kind, expiry_ms)| {
                    (
                        (kind, expiry_ms.unwrap_or(stored.updated_ms)),
                        stored.value.application_id.clone(),
                        Some(stored),
                    )
                }),
            );
        }
        let (applications, lacks_applications) =
            self.applications.candidates(state, environment, revision)?;
        let visible = principal.visible_applications(environment, Permission::Definition)?;
        for Resource { value, .. } in applications
            .into_iter()
            .filter(|stored| visible.contains(&stored.value.id))
        {
            found.extend(
                certificate_expiry(&value, now_ms)
                    .map(|time_ms| ((Kind::CertificateExpires, time_ms), value.id, None)),
            );
        }
        found.sort_by_key(|(issue, ..)| *issue);

        let (mut names, mut issues) = (Names::new(state, environment), Vec::new());
        let by_kind = found.chunk_by(|((a, _), ..), ((b, _), ..)| a == b);
        for ((kind, time_ms), application, stored) in
            by_kind.flat_map(|all| all.iter().take(PER_KIND_MAX))
        {
            issues.push(SubscriptionIssue {
                kind: (*kind).into(),
                time_ms: *time_ms,
                subscription: stored
                    .as_ref()
                    .map(|stored| render::subscription(&mut names, stored))
                    .transpose()?,
                application_id: application.to_string(),
                application_name: query::application(state, environment, application)?
                    .map(|stored| stored.value.name)
                    .unwrap_or_default(),
            });
        }
        Ok(ListSubscriptionIssuesResponse {
            is_truncated: lacks_subscriptions || lacks_applications || issues.len() < found.len(),
            issues,
        })
    }
}

/// Returns the most urgent issue of a subscription, with the time if it is an expiry.
fn of_subscription(record: &SubscriptionRecord, now_ms: u64) -> Option<(Kind, Option<u64>)> {
    let has_failed = record
        .webhook
        .as_ref()
        .is_some_and(|webhook| !webhook.is_stopped && !webhook.failure_cause.is_empty());
    let soon = |kind, time_ms: Option<u64>| {
        (now_ms..now_ms + NOTICE_MS)
            .contains(&time_ms?)
            .then_some((kind, time_ms))
    };
    match record.status() {
        SubscriptionStatus::Pending => Some((Kind::AwaitsApproval, None)),
        SubscriptionStatus::Accepted if has_failed => Some((Kind::WebhookFailed, None)),
        SubscriptionStatus::Accepted | SubscriptionStatus::Paused => {
            soon(Kind::KeyExpires, record.keys_expire_ms())
                .or(soon(Kind::SubscriptionExpires, record.ending_ms))
        }
        SubscriptionStatus::Unspecified
        | SubscriptionStatus::Rejected
        | SubscriptionStatus::Closed => None,
    }
}

fn certificate_expiry(application: &ApplicationRecord, now_ms: u64) -> Option<u64> {
    let (_, pem) =
        x509_parser::pem::parse_x509_pem(application.client_certificate.as_bytes()).ok()?;
    let seconds = u64::try_from(pem.parse_x509().ok()?.validity().not_after.timestamp()).ok()?;
    Some(seconds * 1000).filter(|time_ms| time_ms.abs_diff(now_ms) < NOTICE_MS)
}

impl Indexed for SubscriptionRecord {
    const KIND: ResourceKind = ResourceKind::Subscription;

    fn id(&self) -> &str {
        &self.id
    }

    fn get(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<Option<Resource<Self>>, ReadError> {
        query::subscription(state, environment, &id.into())
    }

    fn list(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        after: Option<&str>,
    ) -> Result<Page<Resource<Self>>, ReadError> {
        query::subscriptions(state, environment, after, PAGE_MAX)
    }

    fn has_issue(&self, time_ms: u64) -> bool {
        of_subscription(self, time_ms).is_some()
    }
}

impl Indexed for ApplicationRecord {
    const KIND: ResourceKind = ResourceKind::Application;

    fn id(&self) -> &str {
        &self.id
    }

    fn get(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<Option<Resource<Self>>, ReadError> {
        Applications.get(state, environment, id)
    }

    fn list(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        after: Option<&str>,
    ) -> Result<Page<Resource<Self>>, ReadError> {
        Applications.list(state, environment, after, PAGE_MAX)
    }

    fn has_issue(&self, time_ms: u64) -> bool {
        certificate_expiry(self, time_ms).is_some()
    }
}
