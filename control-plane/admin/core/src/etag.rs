//! Etags of editable resources.
//!
//! An etag is derived from the content, not the write time, so a deployment does not change the
//! etag of its draft: only another edit makes an exported document stale.

use bytes::Bytes;
use prost::Message as _;
use tidegate_state::{ApiRecord, SubscriptionRecord, WebhookRecord};

use super::AdminError;
use crate::error::EditConflict;

/// Number of digest digits, enough to rule out accidental collisions.
const CHARS: usize = 16;

/// Returns the etag of a draft, including whether it is started.
pub fn of_api(record: &ApiRecord, started: bool) -> String {
    of(&[&record.document, &[u8::from(started)]])
}

/// The etag of a subscription.
pub fn of_subscription(record: &SubscriptionRecord) -> String {
    let edited = SubscriptionRecord {
        object_hash: Bytes::new(),
        // A lease that moves is no edit.
        webhook: record.webhook.clone().map(|webhook| {
            Box::new(WebhookRecord {
                edge_id: String::new(),
                process_id: String::new(),
                epoch: 0,
                ..*webhook
            })
        }),
        ..record.clone()
    };
    of(&[&edited.encode_to_vec()])
}

/// Returns the etag of the concatenation of `parts`.
pub fn of(parts: &[&[u8]]) -> String {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(part);
    }
    let digest = hasher.finalize().to_hex();
    digest.chars().take(CHARS).collect()
}

/// Fails unless `if_match` is empty or equals the stored etag.
pub fn check(resource: &str, current: String, if_match: &str) -> Result<(), AdminError> {
    if if_match.is_empty() || if_match == current {
        return Ok(());
    }
    Err(AdminError::Conflict(Box::new(EditConflict {
        resource: resource.to_owned(),
        current,
        expected_etag: if_match.to_owned(),
        changes: Vec::new(),
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn etag_changes_with_edits_but_not_deployments() {
        let draft = ApiRecord {
            document: "{}".into(),
            ..ApiRecord::default()
        };
        let deployed = ApiRecord {
            deployed_number: 7,
            ..draft.clone()
        };
        let edited = ApiRecord {
            document: "{ }".into(),
            ..draft.clone()
        };
        assert_eq!(of_api(&draft, true), of_api(&deployed, true));
        assert_ne!(of_api(&draft, true), of_api(&draft, false));
        assert_ne!(of_api(&draft, true), of_api(&edited, true));
        assert_eq!(of_api(&draft, true).len(), CHARS);
    }
}
