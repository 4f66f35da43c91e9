//! Validates requests to create and revoke tokens.

use tidegate_control_auth::Role;
use tidegate_model::tags::is_tag;
use tidegate_proto::admin::v1::{CreateTokenRequest, Role as WireRole};
use tidegate_state::{Resource, ResourceKind, StateReader, TokenRecord, query};
use tidegate_telemetry::clock::now_ms;

use super::bundle;
use crate::{Decision, Fault, bounded_name};

/// Most characters of a name.
const NAME_CHARS_MAX: usize = 128;
/// Most tags an edge token may name.
const TAGS_MAX: usize = 64;
/// Longest lifetime in seconds, ten years; longer ones are meant to be none at all.
const TTL_SECONDS_MAX: u64 = 10 * 365 * 86_400;
/// Most newcomers one token may let in.
const USES_MAX: u32 = 100_000;
/// Most characters of a region.
const REGION_CHARS_MAX: usize = 64;
/// Most tokens listed.
pub(super) const LIST_MAX: usize = query::PAGE_MAX;

pub(super) fn check(request: &CreateTokenRequest) -> Result<Role, Fault> {
    bounded_name("name", &request.name, 1, NAME_CHARS_MAX)?;
    let role = match request.role() {
        WireRole::Admin => Role::Admin,
        WireRole::Viewer => Role::Viewer,
        WireRole::Edge => Role::Edge,
        WireRole::Node => Role::Node,
        WireRole::Unspecified => {
            return Err(Fault::field("role", "admin, viewer, edge or node"));
        }
    };
    if request.ttl_seconds > TTL_SECONDS_MAX {
        return Err(Fault::field(
            "ttl_seconds",
            "at most ten years, or 0 for no expiry",
        ));
    }
    if role != Role::Edge && !request.tags.is_empty() {
        return Err(Fault::field(
            "tags",
            "none: only tokens of edges carry tags",
        ));
    }
    if request.tags.len() > TAGS_MAX || !request.tags.iter().all(|tag| is_tag(tag)) {
        return Err(Fault::field("tags", "at most 64 sharding tags"));
    }
    bounded_name("region", &request.region, 0, REGION_CHARS_MAX)?;
    if role != Role::Edge && !request.region.is_empty() {
        return Err(Fault::field("region", "none: only edges have one"));
    }
    if role != Role::Edge && request.relays {
        return Err(Fault::field("relays", "false: only edges can be relays"));
    }
    let joins = matches!(role, Role::Edge | Role::Node);
    if request.uses > USES_MAX || (!joins && request.uses > 0) {
        let expected = "at most 100000, and only for tokens of edges and nodes";
        return Err(Fault::field("uses", expected));
    }
    bundle::check_control(&request.control)?;
    Ok(role)
}

/// Without an administrator nobody could ever make a token again. So another one must be left, also if two revoke each other's
/// token at once, and one that ends does not stand in for one that does not.
pub(super) fn keep_an_admin(
    state: &dyn StateReader,
    decision: &mut Decision,
    token: &TokenRecord,
) -> Result<(), Fault> {
    if Role::of(token) != Some(Role::Admin) {
        return Ok(());
    }
    let now = now_ms();
    let mut after = None;
    loop {
        let page = query::tokens(state, after.as_deref(), LIST_MAX)?;
        let other = page.items.iter().find(|Resource { value: other, .. }| {
            let stands_in = match other.expires_ms {
                None => true,
                Some(expires_ms) => token.expires_ms.is_some() && expires_ms > now,
            };
            stands_in && other.id != token.id && Role::of(other) == Some(Role::Admin)
        });
        if let Some(other) = other {
            decision.relies_on(ResourceKind::Token, "", &other.value.id, other.revision);
            return Ok(());
        }
        match page.next {
            Some(next) => after = Some(next),
            None => {
                return Err(Fault::refused(
                    "LAST_ADMIN",
                    "this is the last administrator's token that does not end; make another one first",
                ));
            }
        }
    }
}
