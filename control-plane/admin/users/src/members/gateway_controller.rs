//! The membership of a Gateway API controller. Its installation grants it, so a team's `Members` manifest need not list it.

use std::collections::BTreeMap;

use tidegate_control_rights::{Member, Membership, Target};
use tidegate_model::{Notice, NoticeCode};

/// With a sharding tag, the name of a controller's user.
pub const USER_PREFIX: &str = "gateway-controller-";

/// Returns the name of the role of a controller's user.
pub fn role_of(user: &str) -> String {
    user.to_uppercase().replace('-', "_")
}

/// Adds the controllers that `wanted` omits, and warns of those that it lists without their roles.
pub(super) fn keep(
    before: &BTreeMap<Member, Membership>,
    wanted: &mut BTreeMap<Member, Membership>,
    prunes: bool,
) -> Vec<Notice> {
    let mut notices = Vec::new();
    for (member, held) in before {
        let Some(role) = controller_role(held) else {
            continue;
        };
        let (code, message, remedy) = match wanted.get(member) {
            Some(listed) if listed.roles.contains(&role) => continue,
            Some(_) => (
                NoticeCode::Managed,
                format!(
                    "{member} loses the role {role}, with which a Gateway API controller updates routes"
                ),
                "List that role too, unless another one grants `GATEWAY`.",
            ),
            None => {
                let mut kept = held.clone();
                kept.roles.retain(|held_role| !prunes || *held_role == role);
                wanted.insert(member.clone(), kept);
                (
                    NoticeCode::UnlistedMember,
                    format!(
                        "{member} keeps the role {role}, because a Gateway API controller needs it"
                    ),
                    "List the member, or remove it with `tidegate member remove`.",
                )
            }
        };
        notices.push(Notice::new(code, "members", message).with_remedy(remedy));
    }
    notices
}

pub(super) fn controller_role(held: &Membership) -> Option<String> {
    let (Target::Environment(_), Member::User(user)) = (&held.target, &held.member) else {
        return None;
    };
    let is_controller = user.as_str().starts_with(USER_PREFIX) && !held.is_mapped;
    let role = is_controller.then(|| role_of(user.as_str()))?;
    held.roles.contains(&role).then_some(role)
}
