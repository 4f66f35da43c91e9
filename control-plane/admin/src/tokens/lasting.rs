//! Long-lived join tokens, such as the one for the pods of a deployment. When one expires, running edges do not notice, but new
//! ones cannot join: so operators are warned before.

use tidegate_control_auth::Role;
use tidegate_identity::PeerKind;
use tidegate_state::{ReadError, StateReader, TokenRecord, query};

/// Shortest lifetime of a long-lived token. Others are for one machine, and used at once.
const LIFE_MIN_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// Returns the long-lived join tokens that have uses left. Expired ones are included until they are revoked.
///
/// # Errors
/// Fails if the state cannot be read.
pub fn lasting_join_tokens(state: &dyn StateReader) -> Result<Vec<TokenRecord>, ReadError> {
    let mut lasting = Vec::new();
    let mut after = None;
    loop {
        let page = query::tokens(state, after.as_deref(), query::PAGE_MAX)?;
        let tokens = page.items.into_iter().map(|token| token.value);
        lasting.extend(tokens.filter(is_lasting));
        after = page.next;
        if after.is_none() {
            return Ok(lasting);
        }
    }
}

/// Whether an edge has joined with one of these tokens.
pub(crate) fn has_joined_by(
    state: &dyn StateReader,
    edge_id: &str,
    tokens: &[TokenRecord],
) -> Result<bool, ReadError> {
    let id = format!("{}/{edge_id}", PeerKind::Edge.as_str());
    let identity = query::identity(state, &id)?;
    Ok(identity.is_some_and(|known| tokens.iter().any(|token| token.id == known.value.token_id)))
}

fn is_lasting(token: &TokenRecord) -> bool {
    let joins = matches!(Role::of(token), Some(Role::Edge | Role::Node));
    let waits = |expires_ms: u64| expires_ms.saturating_sub(token.created_ms) >= LIFE_MIN_MS;
    joins && token.uses_left != Some(0) && token.expires_ms.is_some_and(waits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_token_lets_others_in_for_a_month_or_longer() {
        let token = |role: Role, life_ms: u64, uses_left| TokenRecord {
            role: role.stored().into(),
            created_ms: 1000,
            expires_ms: Some(1000 + life_ms),
            uses_left,
            ..TokenRecord::default()
        };
        let edges = |life_ms, uses_left| token(Role::Edge, life_ms, Some(uses_left));
        assert!(is_lasting(&edges(LIFE_MIN_MS, 1)));
        assert!(!is_lasting(&edges(LIFE_MIN_MS - 1, 1)));
        assert!(!is_lasting(&edges(LIFE_MIN_MS, 0)));
        assert!(!is_lasting(&token(Role::Viewer, LIFE_MIN_MS, None)));
    }
}
