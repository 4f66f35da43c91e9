//! The audit log of an API or environment.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::admin::v1::{AuditRecord, ListAuditRecordsRequest};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    paths::ORGANIZATION,
    response::Found,
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "getApiAudits",
            (Method::GET, "/apis/{apiId}/audits"),
            "Lists the changes to an API, newest first",
            of_api,
        )?,
        Operation::new(
            "getEnvironmentAudits",
            (Method::GET, "/audits"),
            "Lists the changes in an environment, newest first",
            of_environment,
        )?,
    ])
}

/// The record of one change.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Audit {
    /// Sequence number in the cluster's audit log.
    id: String,
    created_at: Timestamp,
    organization_id: &'static str,
    environment_id: String,
    reference: AuditReference,
    user: AuditUser,
    /// Such as `API_UPDATED`.
    event: String,
    /// What has changed.
    properties: Vec<AuditProperty>,
    /// JSON Patch from the old to the new value, as text, with secrets masked.
    patch: String,
}

/// The API, application or environment that a change belongs to.
#[derive(Debug, Serialize, JsonSchema)]
struct AuditReference {
    id: String,
    /// `API`, `APPLICATION` or `ENVIRONMENT`.
    #[serde(rename = "type")]
    kind: &'static str,
    /// Present if it is itself what has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
}

/// The user, or the admin token, that made a change.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct AuditUser {
    /// Name of the user, or ID of the token.
    id: String,
    display_name: String,
}

#[derive(Debug, Serialize, JsonSchema)]
struct AuditProperty {
    /// Kind of the resource, such as `SUBSCRIPTION`.
    key: String,
    /// Its ID.
    value: String,
    name: String,
}

impl From<AuditRecord> for Audit {
    fn from(record: AuditRecord) -> Self {
        let (kind, id) = if !record.api_id.is_empty() {
            ("API", record.api_id)
        } else if !record.application_id.is_empty() {
            ("APPLICATION", record.application_id)
        } else {
            ("ENVIRONMENT", record.environment.clone())
        };
        let is_subject = record.kind.eq_ignore_ascii_case(kind);
        let name = is_subject.then(|| record.name.clone());
        Self {
            id: record.sequence.to_string(),
            created_at: Timestamp(record.time_ms),
            organization_id: ORGANIZATION,
            environment_id: record.environment,
            reference: AuditReference { id, kind, name },
            user: AuditUser {
                id: if record.is_user {
                    record.actor.clone()
                } else {
                    record.token_id
                },
                display_name: record.actor,
            },
            event: record.event,
            properties: vec![AuditProperty {
                key: record.kind.to_uppercase().replace(['-', ' '], "_"),
                value: record.id,
                name: record.name,
            }],
            patch: record.patch,
        }
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
struct Filter {
    #[serde(flatten)]
    paging: Paging,
    /// Only changes at or after this time, in milliseconds since 1970.
    #[serde(default)]
    from: u64,
    /// Only changes up to this time, in milliseconds since 1970; 0 for no limit.
    #[serde(default)]
    to: u64,
    /// Only these events, such as `API_UPDATED`.
    #[serde(default)]
    events: Vec<String>,
}

impl RequestPart for Filter {}

#[derive(Debug, Deserialize, JsonSchema)]
struct EnvironmentFilter {
    #[serde(flatten)]
    filter: Filter,
    /// Only changes to the API with this ID or name.
    #[serde(default)]
    api: String,
    /// Only changes to the application with this ID or name.
    #[serde(default)]
    application: String,
}

impl RequestPart for EnvironmentFilter {}

async fn of_api(
    caller: Caller,
    input: Input<OfApi, Filter>,
) -> Result<Found<Page<Audit>>, Problem> {
    let query = EnvironmentFilter {
        filter: input.query,
        api: input.path.api_id,
        application: String::new(),
    };
    list(&caller, query).await
}

async fn of_environment(
    caller: Caller,
    input: Input<Nothing, EnvironmentFilter>,
) -> Result<Found<Page<Audit>>, Problem> {
    list(&caller, input.query).await
}

async fn list(caller: &Caller, query: EnvironmentFilter) -> Result<Found<Page<Audit>>, Problem> {
    let paging = query.filter.paging;
    let request = ListAuditRecordsRequest {
        environment: caller.environment.clone(),
        api: query.api,
        application: query.application,
        events: query.filter.events,
        from_ms: query.filter.from,
        to_ms: query.filter.to,
        skip: paging.skip(),
        page_size: paging.size(),
        count: true,
        ..ListAuditRecordsRequest::default()
    };
    let found = caller
        .audit()
        .list_audit_records(request)
        .await?
        .into_inner();
    let audits = found.records.into_iter().map(Audit::from).collect();
    Ok(Found(Page::new(caller, paging, audits, found.total_size)))
}
