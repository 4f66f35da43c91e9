//! Advice about the tokens that can still be used.

use std::collections::BTreeSet;

use tidegate_control_admin_core::AdminError;
use tidegate_identity::PeerKind;
use tidegate_model::FindingCode;
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{Role, StateReader, TokenRecord, query};

const VALIDITY_MAX_MS: u64 = 90 * 24 * 60 * 60 * 1000;

/// Returns each code with the token that it applies to./// The first admin token does not expire, so that operators and the chart's setup job keep their access.
/// `ADMIN_TOKEN_ON_NODE` covers where it is stored.
const FIRST_TOKEN_NAME: &str = "admin";

pub(super) fn check(
    state: &dyn StateReader,
    edges: &[PeerEdge],
    now_ms: u64,
) -> Result<Vec<(FindingCode, String)>, AdminError> {
    let mut of_revoked = BTreeSet::new();
    for edge in edges {
        let identity = query::identity(
            state,
            &format!("{}/{}", PeerKind::Edge.as_str(), edge.edge_id),
        )?;
        let revoked = identity.filter(|identity| identity.value.revoked_ms.is_some());
        of_revoked.extend(revoked.map(|identity| identity.value.token_id));
    }
    // Without tags, a token that is limited to some would protect nothing.
    let mut tags = edges.iter().flat_map(|edge| &edge.tags);
    let uses_tags = tags.any(|tag| !tag.starts_with('!'));
    let (mut found, mut after) = (Vec::new(), None::<String>);
    loop {
        let page = query::tokens(state, after.as_deref(), query::PAGE_MAX)?;
        for token in page.items.iter().map(|token| &token.value) {
            // The name of a user's token is not for everyone who may run `doctor`.
            let code = judge(token, of_revoked.contains(&token.id), now_ms)
                .filter(|code| uses_tags || *code != FindingCode::JoinTokenAnyTags);
            found.extend(code.map(|code| (code, token.id.clone())));
        }
        after = page.next;
        if after.is_none() {
            return Ok(found);
        }
    }
}

fn judge(token: &TokenRecord, has_revoked_edge: bool, now_ms: u64) -> Option<FindingCode> {
    let left_ms = token.expires_ms.unwrap_or(u64::MAX).saturating_sub(now_ms);
    if left_ms == 0 || token.uses_left == Some(0) {
        None
    } else if token.role != i32::from(Role::Edge) {
        let is_first = token.name == FIRST_TOKEN_NAME && token.expires_ms.is_none();
        (left_ms > VALIDITY_MAX_MS && !is_first).then_some(FindingCode::TokenLongLived)
    } else if has_revoked_edge {
        Some(FindingCode::JoinTokenOfRevokedEdge)
    } else {
        token
            .tags
            .is_empty()
            .then_some(FindingCode::JoinTokenAnyTags)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_usable_token_gets_advice() {
        for (role, expires_ms, uses_left, expected) in [
            (Role::Admin, None, None, Some(FindingCode::TokenLongLived)),
            (Role::Admin, Some(VALIDITY_MAX_MS), None, None),
            (Role::Node, None, Some(0), None),
            (
                Role::Edge,
                None,
                Some(1),
                Some(FindingCode::JoinTokenAnyTags),
            ),
            (Role::Edge, Some(1), Some(1), None),
        ] {
            let token = TokenRecord {
                role: role.into(),
                expires_ms,
                uses_left,
                ..TokenRecord::default()
            };
            assert_eq!(judge(&token, false, 1), expected, "{token:?}");
        }
    }

    #[test]
    fn the_first_admin_token_need_not_expire() {
        let token = TokenRecord {
            name: FIRST_TOKEN_NAME.to_owned(),
            role: Role::Admin.into(),
            ..TokenRecord::default()
        };
        assert_eq!(judge(&token, false, 1), None);
    }
}
