//! Tests of the operator API against a real node.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "a test fails by panicking"
)]

mod access;
mod authority;
mod batches;
mod closed_plans;
mod contention;
mod deployments;
mod document_text;
mod drafts;
mod edge;
mod gateways;
mod identity;
mod impact;
mod managed;
mod node;
mod quotas;
mod recovery;
mod retries;
mod revisions;
mod rotation;
mod search;
mod secrets;
mod shares;
mod streams;
mod subscriptions;
mod support;
mod texts;
mod withdrawals;

use tidegate_proto::admin::v1::{DeployApiRequest, GetApiRequest};

fn api(name: &str) -> GetApiRequest {
    GetApiRequest {
        api: name.to_owned(),
        ..GetApiRequest::default()
    }
}

fn deploy(name: &str, label: &str) -> DeployApiRequest {
    let label = label.to_owned();
    DeployApiRequest {
        api: name.to_owned(),
        label,
        ..DeployApiRequest::default()
    }
}
