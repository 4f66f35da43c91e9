//! What the client is told of an applied request: decided with it, kept with it, completed from what was stored.

use bytes::Bytes;
use prost::Message as _;
use tidegate_model::AssetKind;
use tidegate_proto::admin::v1::{
    ApplyResponse, ApplyResult, Deployment, Notice, apply_result::Outcome,
};
use tidegate_state::{Collection as _, StateReader, query};

use super::super::render;
use crate::{Committed, Fault, assets::stored_kind};

/// Bytes of remarks that are kept with a write. A request may carry hundreds of documents with dozens each.
const NOTICES_BYTES_MAX: usize = 256 * 1024;

/// Encodes the results of a request for its idempotency record.
pub(super) fn encode(results: Vec<ApplyResult>) -> Bytes {
    let mut response = ApplyResponse { results };
    let mut room = NOTICES_BYTES_MAX;
    for result in &mut response.results {
        let all = result.notices.len();
        let fits = |notice: &Notice| {
            let rest = room.checked_sub(notice.encoded_len());
            room = rest.unwrap_or_default();
            rest.is_some()
        };
        let kept = result.notices.iter().cloned().take_while(fits).collect();
        result.notices = kept;
        let left = all - result.notices.len();
        if left > 0 {
            result.notices.push(Notice {
                code: "more-notices".to_owned(),
                path: String::new(),
                message: format!("{left} more remarks: `tidegate lint` shows them all"),
            });
        }
    }
    response.encode_to_vec().into()
}

/// The response to a request that was written, now or when it came first.
pub(in crate::apis) fn complete(
    state: &dyn StateReader,
    environment: &str,
    committed: &Committed,
) -> Result<ApplyResponse, Fault> {
    let mut response = ApplyResponse::decode(committed.answer.clone())
        .map_err(|error| Fault::Internal(format!("the answer of a write: {error}")))?;
    for result in &mut response.results {
        if let Some(deployment) = &mut result.deployment {
            fill(state, environment, &result.kind, deployment)?;
        }
    }
    Ok(response)
}

/// Ids of the applications that a request has changed.
pub(in crate::apis) fn updated_applications(
    response: &ApplyResponse,
) -> impl Iterator<Item = &str> {
    let results = response.results.iter();
    let updated = results
        .filter(|result| result.kind == "Application" && result.outcome() == Outcome::Updated);
    updated.map(|result| result.id.as_str())
}

/// Adds what history knows of a deployment; it may have been forgotten since.
fn fill(
    state: &dyn StateReader,
    environment: &str,
    kind: &str,
    deployment: &mut Deployment,
) -> Result<(), Fault> {
    let id = deployment.api_id.clone();
    let asset = AssetKind::ALL
        .into_iter()
        .find(|known| known.manifest_kind() == kind);
    let (owner, live) = match asset.map(stored_kind) {
        None => {
            let api = query::api(state, environment, &id)?;
            (id.clone(), api.map(|api| api.value.deployed_number))
        }
        Some(kind) => {
            let asset = kind.get(state, environment, &id)?;
            let live = asset.filter(|asset| asset.value.is_deployed);
            (
                kind.owner(&id),
                live.map(|asset| asset.value.deployed_number),
            )
        }
    };
    let number = deployment.number;
    if let Some(record) = query::deployment(state, environment, &owner, number)? {
        *deployment = Deployment {
            api_id: id,
            ..render::deployment(&record, live.unwrap_or_default())
        };
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_beyond_the_bound_are_counted_instead() {
        let notice = Notice {
            message: "x".repeat(1000),
            ..Notice::default()
        };
        let result = |count| ApplyResult {
            notices: vec![notice.clone(); count],
            ..ApplyResult::default()
        };
        let encoded = encode(vec![result(200), result(200), result(1), result(0)]);
        assert!(encoded.len() < NOTICES_BYTES_MAX + 1024);
        let kept = ApplyResponse::decode(encoded).unwrap().results;
        assert_eq!(kept[0].notices.len(), 200);
        let last = &kept[1].notices.last().unwrap().message;
        let cut = 201 - kept[1].notices.len();
        assert!(last.starts_with(&format!("{cut} more remarks")), "{last}");
        assert_eq!(kept[2].notices.len(), 1);
        assert!(kept[3].notices.is_empty());
    }
}
