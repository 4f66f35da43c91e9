//! The deployment history of an API or an asset.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, paging::Page};
use tidegate_proto::admin::v1::ListDeploymentsResponse;
use tidegate_state::{EnvironmentId, StateReader, query};

use super::render;

/// The deployment history of one API or asset.
#[derive(Debug, Clone, Copy)]
pub(crate) struct History<'a> {
    pub environment: &'a EnvironmentId,
    /// The key under which the deployments are stored.
    pub owner: &'a str,
    /// Number of the deployment that edges run; 0 if there is none.
    pub live: u64,
}

/// Returns one page of a deployment history.
pub(crate) fn deployments(
    state: &dyn StateReader,
    history: History<'_>,
    page_size: u32,
    page_token: &str,
    revision: u64,
) -> Result<ListDeploymentsResponse, AdminError> {
    let History {
        environment,
        owner,
        live,
    } = history;
    let list = ["deployments", environment, owner];
    let page = Page::parse(page_size, page_token, &list)?;
    let before = match page.after.as_deref() {
        None => None,
        Some(key) => Some(u64::from_be_bytes(key.try_into().map_err(|_length| {
            AdminError::field("page_token", "a token of an earlier page of the same list")
        })?)),
    };
    let found = query::deployments(state, environment, owner, before, page.size)?;
    let last = found.items.last().filter(|_| found.next.is_some());
    Ok(ListDeploymentsResponse {
        revision,
        next_page_token: last
            .map(|d| page.token(&d.number.to_be_bytes()))
            .unwrap_or_default(),
        deployments: found
            .items
            .iter()
            .map(|record| render::deployment(record, live))
            .collect(),
    })
}

pub fn historic_document(state: &dyn StateReader, hash: &[u8]) -> Result<Value, AdminError> {
    let bytes = query::object(state, &query::hash_of(hash)?)?.ok_or_else(|| {
        AdminError::Internal("the document of a deployment is missing".to_owned())
    })?;
    serde_json::from_slice(&bytes)
        .map_err(|error| AdminError::Internal(format!("the document of a deployment: {error}")))
}
