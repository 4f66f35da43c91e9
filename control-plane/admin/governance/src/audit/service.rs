//! The `AuditService` handlers.

use tidegate_control_admin_core::{
    AdminError, Call, Store, audit_log::shown_patch, authorization::require_api, call::USER_PREFIX,
    environment, lookup, paging::Page,
};
use tidegate_control_rights::{Principal, Target};
use tidegate_model::access::{Action, Permission};
use tidegate_proto::admin::v1::{
    AuditRecord, ListAuditRecordsRequest, ListAuditRecordsResponse, VerifyAuditLogRequest,
    VerifyAuditLogResponse, audit_service_server,
};
use tidegate_state::{
    ApiId, ApplicationId, EnvironmentId, StateReader,
    audit::{self, Anchor, StoredRecord, Subject},
};
use tonic::{Request, Response, Status};

/// Records that one call examines.
const EXAMINED_MAX: usize = 10_000;
/// Records read at once.
const BATCH: usize = 250;
/// Size of the patches at which a page ends, to stay below the default message limit of gRPC clients.
const PAGE_BYTES_MAX: usize = 3 << 20;
const EVENTS_MAX: usize = 100;

/// Serves `tidegate.admin.v1.AuditService`.
#[derive(Debug)]
pub struct AuditService(pub Store);

#[tonic::async_trait]
impl audit_service_server::AuditService for AuditService {
    async fn list_audit_records(
        &self,
        request: Request<ListAuditRecordsRequest>,
    ) -> Result<Response<ListAuditRecordsResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        if body.events.len() > EVENTS_MAX {
            return Err(AdminError::field("events", &format!("at most {EVENTS_MAX}")).into());
        }
        let page = Page::parse(body.page_size, &body.page_token, &["audit"])?;
        let listed = self.0.read_as(&call, move |state, principal, revision| {
            Ok(ListAuditRecordsResponse {
                revision,
                ..list(state, &resolve(state, principal, body)?, &page)?
            })
        });
        Ok(Response::new(listed.await?))
    }

    async fn verify_audit_log(
        &self,
        request: Request<VerifyAuditLogRequest>,
    ) -> Result<Response<VerifyAuditLogResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let anchor = (!body.anchor.is_empty())
            .then(|| body.anchor.parse::<Anchor>())
            .transpose();
        let anchor = anchor.map_err(|()| {
            AdminError::field(
                "anchor",
                "SEQUENCE:HASH, the head of an earlier verification",
            )
        })?;
        let found = self
            .0
            .read(&call, move |state| Ok(audit::verify(state, anchor)?))
            .await?;
        Ok(Response::new(VerifyAuditLogResponse {
            problem: found
                .head
                .err()
                .map(|damage| damage.to_string())
                .unwrap_or_default(),
            verified: found.verified,
            first_sequence: found.first,
            head: found
                .head
                .ok()
                .flatten()
                .map(|head| head.to_string())
                .unwrap_or_default(),
        }))
    }
}

/// Replaces the names in a filter with IDs, and confines it to what the caller may read.
fn resolve(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    mut filter: ListAuditRecordsRequest,
) -> Result<ListAuditRecordsRequest, AdminError> {
    let environment = &environment(&filter.environment)?;
    filter.environment = environment.to_string();
    let created_ms = lookup::environment(state, environment)?.created_ms;
    filter.organization &= filter.api.is_empty() && filter.application.is_empty();
    let api = lookup::existing(lookup::api(state, environment, &filter.api))?;
    let whole = if filter.organization {
        Target::Organization
    } else {
        Target::in_environment(environment)
    };
    let reads_all = |target| principal.may(target, Permission::Audit, Action::Read);
    if !reads_all(&Target::Organization)? {
        // Earlier records are those of a deleted environment with the same name.
        filter.from_ms = filter.from_ms.max(created_ms);
    }
    let reads_log = reads_all(&Target::Organization)? || reads_all(&whole)?;
    if !reads_log {
        match &api {
            _ if filter.api.is_empty() => {
                principal.require(&whole, Permission::Audit, Action::Read)?
            }
            None => return Err(AdminError::not_found("API", &filter.api)),
            Some(api) => {
                let rights = require_api(principal, environment, &api.value.id, &filter.api)?;
                rights.require(Permission::Audit, Action::Read)?;
                // The patches add up to the definition.
                rights.require(Permission::GatewayDefinition, Action::Read)?;
                // Earlier records are those of a deleted API with the same ID.
                filter.from_ms = filter.from_ms.max(api.created_ms);
            }
        }
    }
    let application =
        lookup::existing(lookup::application(state, environment, &filter.application))?;
    filter.api = match api {
        Some(api) => api.value.id.into(),
        None => deleted_id(
            state,
            environment,
            Subject::Api(&ApiId::unchecked(&filter.api)),
        )?,
    };
    filter.application = match application {
        Some(application) => application.value.id.into(),
        // The search may read the whole log.
        None if !reads_log => filter.application.clone(),
        None => deleted_id(
            state,
            environment,
            Subject::Application(&ApplicationId::unchecked(&filter.application)),
        )?,
    };
    Ok(filter)
}

/// Returns the ID of the deleted object that has last had a name, or else the name. Only the log still knows it.
fn deleted_id(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    subject: Subject<'_>,
) -> Result<String, AdminError> {
    let (event, name) = match subject {
        Subject::Api(name) => ("API_DELETED", name.as_str()),
        Subject::Application(name) => ("APPLICATION_DELETED", name.as_str()),
    };
    let is_id = name.is_empty()
        || !audit::records(state, Some((environment, subject)), u64::MAX, 1)?.is_empty();
    let mut before = (!is_id).then_some(u64::MAX);
    while let Some(sequence) = before {
        let batch = audit::records(state, None, sequence, BATCH)?;
        before = batch.last().map(|oldest| oldest.sequence);
        let mut entries = batch.into_iter().map(|stored| stored.record.entry);
        if let Some(found) = entries.find(|entry| {
            entry.event == event && entry.environment == *environment && entry.name == name
        }) {
            return Ok(found.id);
        }
    }
    Ok(name.to_owned())
}

fn list(
    state: &dyn StateReader,
    filter: &ListAuditRecordsRequest,
    page: &Page,
) -> Result<ListAuditRecordsResponse, AdminError> {
    let (api, application) = (
        ApiId::unchecked(&filter.api),
        ApplicationId::unchecked(&filter.application),
    );
    let subject = match (api.is_empty(), application.is_empty()) {
        (true, true) => None,
        (true, false) => Some(Subject::Application(&application)),
        (false, _) => Some(Subject::Api(&api)),
    };
    let environment = EnvironmentId::unchecked(&filter.environment);
    let subject = subject.map(|subject| (&environment, subject));
    let mut before = page
        .after_id()?
        .and_then(|sequence| sequence.parse().ok())
        .unwrap_or(u64::MAX);
    let (mut listed, mut bytes) = (ListAuditRecordsResponse::default(), 0);
    let token = |before: u64| page.token(before.to_string().as_bytes());
    for _ in 0..EXAMINED_MAX / BATCH {
        let batch = audit::records(state, subject, before, BATCH)?;
        let is_last = batch.len() < BATCH;
        for stored in batch {
            let previous = std::mem::replace(&mut before, stored.sequence);
            if !matches(filter, &stored.record) {
                continue;
            }
            listed.total_size += 1;
            if listed.records.len() < page.size && bytes < PAGE_BYTES_MAX {
                if listed.total_size > filter.skip {
                    bytes += stored.record.entry.patch.len();
                    listed.records.push(render(stored));
                }
            } else if listed.next_page_token.is_empty() {
                listed.next_page_token = token(previous);
                if !filter.count {
                    return Ok(listed);
                }
            }
        }
        if is_last {
            return Ok(listed);
        }
    }
    if listed.next_page_token.is_empty() {
        listed.next_page_token = token(before);
    }
    Ok(listed)
}

fn matches(filter: &ListAuditRecordsRequest, record: &audit::AuditRecord) -> bool {
    let entry = &record.entry;
    (filter.organization || entry.environment == filter.environment)
        && (filter.application.is_empty() || entry.application_id == filter.application)
        && (filter.actor.is_empty() || is_actor(record, &filter.actor))
        && (filter.events.is_empty()
            || filter
                .events
                .iter()
                .any(|event| event.eq_ignore_ascii_case(&entry.event)))
        && record.time_ms >= filter.from_ms
        && (filter.to_ms == 0 || record.time_ms <= filter.to_ms)
}

/// Returns whether `wanted`, a name with or without `user:` or `token:`, is the actor of a record.
fn is_actor(record: &audit::AuditRecord, wanted: &str) -> bool {
    let (prefix, name) = if record.is_user {
        (USER_PREFIX, record.actor.trim_prefix(USER_PREFIX))
    } else {
        ("token:", record.actor.as_str())
    };
    wanted.eq_ignore_ascii_case(&record.actor)
        || wanted
            .strip_prefix(prefix)
            .is_some_and(|wanted| wanted.eq_ignore_ascii_case(name))
}

fn render(
    StoredRecord {
        sequence,
        hash,
        record,
        ..
    }: StoredRecord,
) -> AuditRecord {
    let entry = record.entry;
    AuditRecord {
        sequence,
        revision: record.revision,
        time_ms: record.time_ms,
        actor: record.actor,
        is_user: record.is_user,
        token_id: record.token_id,
        event: entry.event,
        environment: entry.environment.into(),
        api_id: entry.api_id.into(),
        application_id: entry.application_id.into(),
        patch: shown_patch(&entry.kind, &entry.patch),
        kind: entry.kind,
        id: entry.id,
        name: entry.name,
        hash: format!("{hash:x}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_distinguishes_a_user_from_a_token() {
        for is_user in [true, false] {
            let record = audit::AuditRecord {
                actor: "ada".to_owned(),
                is_user,
                ..Default::default()
            };
            let found = ["ADA", "bob", "user:Ada", "token:ada"].map(|name| is_actor(&record, name));
            assert_eq!(found, [true, false, is_user, !is_user]);
        }
    }

    #[test]
    fn time_bounds_are_inclusive() {
        let filter = ListAuditRecordsRequest {
            organization: true,
            from_ms: 5,
            to_ms: 6,
            ..Default::default()
        };
        let at = |time_ms| audit::AuditRecord {
            time_ms,
            ..Default::default()
        };
        let found = [4, 5, 6, 7].map(|time_ms| matches(&filter, &at(time_ms)));
        assert_eq!(found, [false, true, true, false]);
    }
}
