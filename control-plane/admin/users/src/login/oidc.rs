//! Turns the claims of an OpenID provider into a user and memberships.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use tidegate_control_admin_core::{AdminError, PreparedWrite, lookup, resource};
use tidegate_control_credentials::AuthError;
use tidegate_control_oidc::{Claims, Provider};
use tidegate_control_rights::{
    MEMBERSHIPS, Member, Membership, Target, USERS, User, group_keeps_members,
    group_requires_mapping,
};
use tidegate_model::access::AccountLink;
use tidegate_state::{Collection as _, EnvironmentId, Resource, StateReader, UserId};
use tidegate_telemetry::reload::Reloadable;

use crate::{accounts, accounts::check_profile, members, users::Groups};

/// An OpenID provider, and what its users are here.
#[derive(Clone, Debug, PartialEq)]
pub struct OidcLogin {
    pub provider: Reloadable<Provider>,
    pub users: OidcUsers,
}

/// How claims become users and memberships.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OidcUsers {
    /// The claim that names a user at the first login.
    pub name_claim: String,
    /// Who may log in: those who match any rule.
    pub allow: Vec<ClaimRule>,
    pub mappings: Vec<ClaimMapping>,
}

/// Matches the users whose `claim` has `value`, or any value for `*`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClaimRule {
    claim: String,
    value: String,
}

/// The memberships of the users whose `claim` has `value`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ClaimMapping {
    claim: String,
    value: String,
    #[serde(default)]
    groups: Vec<String>,
    #[serde(default)]
    organization_roles: Vec<String>,
    /// By environment.
    #[serde(default)]
    environment_roles: BTreeMap<String, Vec<String>>,
}

/// A user as the provider describes them.
#[derive(Debug)]
pub(super) struct ExternalUser {
    /// The name is empty if the claim is missing.
    user: User,
    subject: String,
    /// Why they may not log in.
    rejection: Option<String>,
    /// Every link that names them, that of the subject first.
    links: Vec<AccountLink>,
    name_claim: String,
    memberships: BTreeMap<Target, BTreeSet<String>>,
    /// The groups of all mappings, matching or not, in lower case.
    mapped_groups: BTreeSet<String>,
}

impl OidcUsers {
    pub(super) fn user_of(&self, claims: &Claims) -> ExternalUser {
        let first = |claim: &str| claims.values(claim).into_iter().next().unwrap_or_default();
        let profile = User {
            display_name: first("name"),
            email: first("email"),
            ..User::default()
        };
        // Colleagues grant rights to a name, so it must not be the address of someone else.
        let is_forged = self.name_claim == "email" && first("email_verified") == "false";
        let user = User {
            name: if is_forged {
                UserId::default()
            } else {
                UserId::unchecked(first(&self.name_claim))
            },
            external_id: blake3::hash(
                [claims.issuer.as_str(), &claims.subject]
                    .join("\0")
                    .as_bytes(),
            )
            .to_hex()
            .to_string(),
            // An unusable profile does not prevent the login.
            ..check_profile(&profile).map_or_else(|_| User::default(), |()| profile)
        };
        let names = ["sub"]
            .into_iter()
            .chain(claims.names().filter(|name| *name != "sub"));
        // A list, such as that of groups, does not identify a person.
        let links = names.filter_map(|claim| {
            let [value] = claims
                .verified_values(claim)
                .try_into()
                .ok()
                .filter(|_| !claims.is_list(claim))?;
            Some(AccountLink {
                claim: claim.to_owned(),
                value,
            })
        });
        let groups = self.mappings.iter().flat_map(|mapping| &mapping.groups);
        ExternalUser {
            user,
            subject: claims.subject.clone(),
            rejection: self.rejection(claims),
            links: links.collect(),
            name_claim: self.name_claim.clone(),
            memberships: self.memberships(claims),
            mapped_groups: groups.map(|group| group.to_lowercase()).collect(),
        }
    }

    /// Returns the roles that the mappings grant for these claims.
    fn memberships(&self, claims: &Claims) -> BTreeMap<Target, BTreeSet<String>> {
        let mut memberships = BTreeMap::<_, BTreeSet<_>>::new();
        for mapping in self
            .mappings
            .iter()
            .filter(|mapping| matches(claims, &mapping.claim, &mapping.value))
        {
            let groups = mapping
                .groups
                .iter()
                .map(|group| (Target::Group(group.to_lowercase()), &[][..]));
            let environments = mapping.environment_roles.iter().map(|(id, roles)| {
                (
                    Target::in_environment(&EnvironmentId::unchecked(id)),
                    &roles[..],
                )
            });
            for (target, roles) in groups
                .chain(environments)
                .chain([(Target::Organization, &mapping.organization_roles[..])])
            {
                memberships
                    .entry(target)
                    .or_default()
                    .extend(roles.iter().cloned());
            }
        }
        memberships
    }

    fn rejection(&self, claims: &Claims) -> Option<String> {
        let mut used = self
            .mappings
            .iter()
            .map(|mapping| &mapping.claim)
            .chain(self.allow.iter().map(|rule| &rule.claim));
        if let Some(claim) = used.find(|claim| claims.is_withheld(claim)) {
            return Some(format!(
                "the provider has left out the claim {claim}, as Entra ID does for a user in more than 200 groups; \
             have it send only the groups that are assigned to the application, or map roles instead"
            ));
        }
        let is_allowed = self.allow.iter().any(|rule| match rule.value.as_str() {
            "*" => !claims.verified_values(&rule.claim).is_empty(),
            value => matches(claims, &rule.claim, value),
        });
        (!is_allowed).then(|| "no rule of oidc.allow matches the claims".to_owned())
    }
}

fn matches(claims: &Claims, claim: &str, value: &str) -> bool {
    let has = |values: Vec<String>| {
        values
            .iter()
            .any(|own| own == value || (claim == "email" && own.eq_ignore_ascii_case(value)))
    };
    let is_match = has(claims.verified_values(claim));
    if !is_match && has(claims.values(claim)) {
        tracing::warn!(
            claim,
            subject = claims.subject,
            "ignoring a claim that the OpenID provider has not verified"
        );
    }
    is_match
}

impl ExternalUser {
    /// Returns the user to store, and the revision of the stored one; 0 at the first login.
    pub(super) fn resolve(&self, state: &dyn StateReader) -> Result<(User, u64), AdminError> {
        let rejected = |reason: &str| {
            AdminError::from(AuthError::LoginRejected(format!(
                "{reason} (subject {:?})",
                self.subject
            )))
        };
        if let Some(reason) = &self.rejection {
            return Err(rejected(reason));
        }
        let bound = USERS
            .by_key(state, EnvironmentId::NONE, &self.user.external_id)?
            .map(User::of)
            .transpose()?;
        let (user, revision) = match (bound, self.linked(state)?) {
            (Some(bound), Some(linked)) => {
                let (own, other) = (bound.value.name, linked.value.name);
                return Err(rejected(&format!(
                    "you have the account {own:?}, and {other:?} is linked to you too; an administrator must unlink one"
                )));
            }
            (Some(stored), None) | (None, Some(stored)) => (stored.value, stored.revision),
            (None, None) => {
                let name = accounts::user_name(&self.user.name);
                let name = name.map_err(|violation| {
                    rejected(&format!(
                        "the claim {} is no user name, or is not verified: {violation}",
                        self.name_claim
                    ))
                })?;
                // Linking by name would let a person who can choose their name at the provider take over an account.
                if User::get(state, &name)?.is_some() {
                    return Err(rejected(&format!(
                        "the name {name:?} belongs to another account, which an administrator can link to you"
                    )));
                }
                (
                    User {
                        name,
                        ..User::default()
                    },
                    0,
                )
            }
        };
        if user.disabled {
            return Err(rejected("the user is disabled"));
        }
        // The external ID is a hash, so an export needs the subject itself.
        let mut link = user.link;
        if let Some(own) = self.links.first().filter(|_| link.is_none())
            && User::linked_to(state, own)?.is_none()
        {
            link = Some(own.clone());
        }
        Ok((
            User {
                name: user.name,
                link,
                registration: user.registration,
                unmatched_groups: self.unmatched_groups(state)?,
                former_login: user.former_login,
                ..self.user.clone()
            },
            revision,
        ))
    }

    fn unmatched_groups(&self, state: &dyn StateReader) -> Result<BTreeSet<String>, AdminError> {
        let mut unmatched = BTreeSet::new();
        for group in &self.mapped_groups {
            if !self.memberships.contains_key(&Target::Group(group.clone()))
                && (group_requires_mapping(state, group)? || group_keeps_members(state, group)?)
            {
                unmatched.insert(group.clone());
            }
        }
        Ok(unmatched)
    }

    /// Returns the account that waits for the first login of this person.
    fn linked(&self, state: &dyn StateReader) -> Result<Option<Resource<User>>, AdminError> {
        for link in &self.links {
            if let Some(waiting) =
                User::linked_to(state, link)?.filter(|found| found.value.external_id.is_empty())
            {
                return Ok(Some(waiting));
            }
        }
        Ok(None)
    }

    /// Replaces the mapped memberships of the user `name`. Those granted by hand stay as they are.
    pub(super) fn map_memberships(
        &self,
        state: &dyn StateReader,
        name: &UserId,
        write: &mut PreparedWrite,
    ) -> Result<(), AdminError> {
        let member = Member::User(name.clone());
        let mut wanted = BTreeMap::new();
        for (target, roles) in &self.memberships {
            let roles = roles.iter().zip(std::iter::repeat(target.scope()));
            let roles = roles.filter_map(|(role, scope)| {
                unless_unknown(members::grantable_role(state, scope?, "role", role)).transpose()
            });
            let membership = Membership::new(
                target.clone(),
                member.clone(),
                roles.collect::<Result<Vec<_>, _>>()?,
            );
            let exists = match target {
                Target::Group(group) => unless_unknown(resource::find(
                    state,
                    EnvironmentId::NONE,
                    resource::plain::Plain(&Groups),
                    group,
                ))?
                .is_some(),
                _ if membership.roles.is_empty() => false,
                Target::Environment(id) => {
                    unless_unknown(lookup::environment(state, id))?.is_some()
                }
                _ => true,
            };
            wanted.extend(exists.then(|| {
                (
                    target.clone(),
                    Membership {
                        is_mapped: true,
                        ..membership
                    },
                )
            }));
        }
        for stored in Membership::all_of(state, &member)? {
            match wanted.get(&stored.target) {
                None if stored.is_mapped => write
                    .ops
                    .push(MEMBERSHIPS.delete_op(EnvironmentId::NONE, &stored.id())),
                Some(same) if !stored.is_mapped || *same == stored => {
                    drop(wanted.remove(&stored.target))
                }
                _ => {}
            }
        }
        for mut membership in wanted.into_values() {
            membership.is_mapped = !outlasts_claim(state, name, &membership.target)?;
            write.ops.push(membership.put_op());
        }
        Ok(())
    }
}

/// Returns whether `target` is a group with `keepsMembers` that no earlier login, here or in Gravitee, has denied the user.
fn outlasts_claim(
    state: &dyn StateReader,
    name: &UserId,
    target: &Target,
) -> Result<bool, AdminError> {
    let Target::Group(group) = target else {
        return Ok(false);
    };
    Ok(group_keeps_members(state, group)?
        && User::get(state, name)?.is_none_or(|stored| {
            stored.value.former_login.is_none() && !stored.value.unmatched_groups.contains(group)
        }))
}

/// A mapping may name a group, role or environment that does not exist yet.
fn unless_unknown<T>(found: Result<T, AdminError>) -> Result<Option<T>, AdminError> {
    match found {
        Err(error @ (AdminError::NotFound { .. } | AdminError::Invalid(_))) => {
            tracing::warn!(%error, "skipping part of an OpenID claim mapping");
            Ok(None)
        }
        found => found.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_control_admin_core::testing::{Cluster, ENV};
    use tidegate_control_rights::GROUPS;
    use tidegate_proto::admin::v1::{self as proto, UpdateUserRequest};

    use super::*;

    /// Logs kim in with the claims of `groups`, of which `own`, `other` and `missing` have mappings.
    fn log_in(cluster: &mut Cluster, groups: &[&str]) -> User {
        let groups = groups
            .iter()
            .map(|name| (Target::Group((*name).to_owned()), BTreeSet::new()));
        let role = (
            Target::in_environment(ENV),
            BTreeSet::from(["USER".to_owned()]),
        );
        let external = ExternalUser {
            user: User {
                name: UserId::unchecked("kim"),
                external_id: "x".to_owned(),
                ..User::default()
            },
            subject: String::new(),
            rejection: None,
            links: Vec::new(),
            name_claim: String::new(),
            memberships: groups.chain([role]).collect(),
            mapped_groups: ["own", "other", "missing"].map(str::to_owned).into(),
        };
        let (user, _) = external.resolve(&cluster.state).unwrap();
        let mut write = PreparedWrite::default();
        write
            .ops
            .push(USERS.put_op(EnvironmentId::NONE, user.record()));
        external
            .map_memberships(&cluster.state, &"kim".into(), &mut write)
            .unwrap();
        cluster.commit(write);
        user
    }

    fn excludes(cluster: &Cluster, group: &str) -> bool {
        cluster
            .principal("kim")
            .is_excluded_by(&[group.to_owned()])
            .unwrap()
    }

    #[test]
    fn a_login_records_the_required_mappings_that_it_does_not_match() {
        let mut cluster = Cluster::default();
        for name in ["own", "other", "unmapped"] {
            cluster.put(GROUPS, name, &json!({"requiresMapping": true}));
        }
        let user = log_in(&mut cluster, &["own"]);
        assert_eq!(Vec::from_iter(user.unmatched_groups), ["other"]);
    }

    #[test]
    fn unlinking_ends_memberships_but_no_exclusion() {
        let mut cluster = Cluster::default();
        for name in ["own", "other", "unmapped"] {
            cluster.put(GROUPS, name, &json!({"requiresMapping": name != "own"}));
        }
        log_in(&mut cluster, &["own"]);
        let unlink = UpdateUserRequest {
            user: "kim".to_owned(),
            link: Some(proto::AccountLink::default()),
            ..UpdateUserRequest::default()
        };
        cluster.commit(accounts::update(&cluster.state, &unlink).unwrap());
        assert!(excludes(&cluster, "own") && excludes(&cluster, "unmapped"));
        assert!(!excludes(&cluster, "other"));
        let kim = cluster.principal("kim");
        assert!(!kim.is(&Member::Group("own".to_owned())));
        assert!(kim.former_roles(ENV).unwrap().contains("USER"));
    }

    #[test]
    fn a_group_keeps_only_the_members_of_a_first_login() {
        let mut cluster = Cluster::default();
        for name in ["own", "other"] {
            cluster.put(GROUPS, name, &json!({"keepsMembers": true}));
        }
        log_in(&mut cluster, &["own"]);
        log_in(&mut cluster, &["other"]);
        log_in(&mut cluster, &["other"]);
        log_in(&mut cluster, &[]);
        assert!(excludes(&cluster, "own"));
        assert!(!excludes(&cluster, "other"));
    }
}
