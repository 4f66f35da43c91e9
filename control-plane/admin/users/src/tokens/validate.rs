//! Validates requests to create and revoke tokens.

use tidegate_control_admin_core::{AdminError, PreparedWrite, bounded_name};
use tidegate_control_credentials::Role;
use tidegate_model::{
    ErrorCode,
    tags::{WILDCARD, is_tag},
};
use tidegate_proto::admin::v1::{CreateTokenRequest, Role as WireRole};
use tidegate_state::{EnvironmentId, Resource, ResourceKind, StateReader, TokenRecord, query};
use tidegate_telemetry::clock::now_ms;

use super::bundle;
use crate::administrators::rely_on_admin_user;

/// Maximum name length in characters.
const NAME_CHARS_MAX: usize = 128;
/// Maximum number of tags on an edge token.
const TAGS_MAX: usize = 64;
/// Maximum lifetime in seconds: ten years. For longer, use no expiry.
const TTL_SECONDS_MAX: u64 = 10 * 365 * 86_400;
/// Maximum number of joins per token.
const USES_MAX: u32 = 100_000;
/// Maximum region length in characters.
const REGION_CHARS_MAX: usize = 64;

pub(super) fn check(request: &CreateTokenRequest) -> Result<Role, AdminError> {
    bounded_name("name", &request.name, 1, NAME_CHARS_MAX)?;
    let role = match request.role() {
        WireRole::Unspecified if !request.user.is_empty() => Role::User,
        _ if !request.user.is_empty() => {
            return Err(AdminError::field(
                "role",
                "none: the token has the rights of its user",
            ));
        }
        WireRole::Admin => Role::Admin,
        WireRole::Viewer => Role::Viewer,
        WireRole::Edge => Role::Edge,
        WireRole::Node => Role::Node,
        WireRole::Unspecified => {
            return Err(AdminError::field("role", "admin, viewer, edge or node"));
        }
    };
    if request.ttl_seconds > TTL_SECONDS_MAX {
        return Err(AdminError::field(
            "ttl_seconds",
            "at most ten years, or 0 for no expiry",
        ));
    }
    if role != Role::Edge && !request.tags.is_empty() {
        return Err(AdminError::field(
            "tags",
            "none: only tokens of edges carry tags",
        ));
    }
    if request.tags.len() > TAGS_MAX || !request.tags.iter().all(|tag| is_tag(tag)) {
        return Err(AdminError::field("tags", "at most 64 sharding tags"));
    }
    if request.tags.iter().any(|tag| tag.trim() == WILDCARD) {
        return Err(AdminError::field(
            "tags",
            "tags without '*': a token without tags lets an edge claim any",
        ));
    }
    bounded_name("region", &request.region, 0, REGION_CHARS_MAX)?;
    if role != Role::Edge && !request.region.is_empty() {
        return Err(AdminError::field("region", "none: only edges have one"));
    }
    if role != Role::Edge && request.relays {
        return Err(AdminError::field(
            "relays",
            "false: only edges can be relays",
        ));
    }
    let is_join_token = matches!(role, Role::Edge | Role::Node);
    if request.uses > USES_MAX || (!is_join_token && request.uses > 0) {
        let expected = "at most 100000, and only for tokens of edges and nodes";
        return Err(AdminError::field("uses", expected));
    }
    bundle::check_control(&request.control)?;
    Ok(role)
}

/// Ensures that another administrator remains, since otherwise no token could ever be created again.
/// This also holds when two admins revoke each other concurrently. An expiring token does not
/// replace a non-expiring one.
pub(super) fn require_other_admin(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    token: &TokenRecord,
) -> Result<(), AdminError> {
    if Role::of(token) != Some(Role::Admin) {
        return Ok(());
    }
    let now = now_ms();
    let mut after = None;
    loop {
        let page = query::tokens(state, after.as_deref(), query::PAGE_MAX)?;
        let other = page.items.iter().find(|Resource { value: other, .. }| {
            let can_replace = match other.expires_ms {
                None => true,
                Some(expires_ms) => token.expires_ms.is_some() && expires_ms > now,
            };
            can_replace && other.id != token.id && Role::of(other) == Some(Role::Admin)
        });
        if let Some(other) = other {
            write.require_revision(
                ResourceKind::Token,
                EnvironmentId::NONE,
                &other.value.id,
                other.revision,
            );
            return Ok(());
        }
        match page.next {
            Some(next) => after = Some(next),
            None if rely_on_admin_user(state, write, &[])? => return Ok(()),
            None => {
                return Err(AdminError::precondition(
                    ErrorCode::LastAdmin,
                    "this is the last admin token without an expiry; create another one first, with this token or with `tidegate token recover --root-key FILE`",
                ));
            }
        }
    }
}
