//! Two teams on one cluster, and what an administrator needs to keep them apart. The rules on routes, names and groups
//! have their tests in `control-plane/server/src/admin`.

mod accounts;
mod audit;
mod git;
mod inheritance;
mod publishers;
mod readers;
mod reviews;

use serde_json::{Value, json};

use super::caller::Caller;

/// Returns a manifest, as JSON.
fn manifest(kind: &str, name: &str, spec: &Value) -> String {
    json!({"apiVersion": "tidegate/v1", "kind": kind, "metadata": {"name": name}, "spec": spec})
        .to_string()
}

/// Returns a shared policy group that sets the header `X-Group`.
pub(super) fn group(name: &str, cross_id: &str, value: &str) -> String {
    let step = json!({"policy": "transform-headers", "configuration": {"addHeaders": [{"name": "X-Group", "value": value}]}});
    manifest(
        "SharedPolicyGroup",
        name,
        &json!({"crossId": cross_id, "apiType": "proxy", "phase": "request", "steps": [step]}),
    )
}

pub(super) fn group_step(reference: &str) -> Value {
    json!({"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": reference}})
}

/// Waits until the caller's inbox has a notification with this text.
fn until_told(caller: &Caller<'_>, text: &str) -> anyhow::Result<()> {
    tidegate_testkit::eventually(text, tidegate_testkit::TEST_TIMEOUT, || {
        Ok(caller.json("inbox")?.to_string().contains(text))
    })
}
