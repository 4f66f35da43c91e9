//! Etags: names of the content that people edit.
//!
//! They follow from the content, not from the time of a write, so a deployment leaves that of its draft as
//! it was: only somebody else's edit makes an exported document stale.

use bytes::Bytes;
use prost::Message as _;
use tidegate_state::{ApiRecord, SubscriptionRecord};

use super::{EditConflict, Fault};

/// Digits of the digest that are shown: enough that two edits never meet by chance.
const CHARS: usize = 16;

/// The etag of a draft that is started or stopped.
pub(crate) fn of_api(record: &ApiRecord, started: bool) -> String {
    of(&[&record.document, &[u8::from(started)]])
}

/// The etag of a subscription.
pub(crate) fn of_subscription(record: &SubscriptionRecord) -> String {
    let edited = SubscriptionRecord {
        object_hash: Bytes::new(),
        ..record.clone()
    };
    of(&[&edited.encode_to_vec()])
}

/// Returns the etag of the concatenation of `parts`.
pub(crate) fn of(parts: &[&[u8]]) -> String {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(part);
    }
    let digest = hasher.finalize().to_hex();
    digest.chars().take(CHARS).collect()
}

/// Refuses unless `if_match` is empty or the etag of what is stored.
pub(crate) fn check(what: &str, current: String, if_match: &str) -> Result<(), Fault> {
    if if_match.is_empty() || if_match == current {
        return Ok(());
    }
    Err(Fault::Conflict(Box::new(EditConflict {
        resource: what.to_owned(),
        current,
        yours: if_match.to_owned(),
        changes: Vec::new(),
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_etag_moves_with_edits_and_the_state_but_not_with_deployments() {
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
