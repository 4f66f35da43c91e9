//! Turns the claims of an OpenID provider into a user and memberships.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use tidegate_control_access::{MEMBERSHIPS, Member, Membership, Target, USERS, User};
use tidegate_control_auth::AuthError;
use tidegate_control_oidc::{Claims, Provider};
use tidegate_state::{Collection as _, StateReader};

use crate::{
    AdminError, PreparedWrite, lookup, members, resource,
    users::{self, Groups},
};

/// An OpenID provider, and what its users are here.
#[derive(Debug)]
pub struct OidcLogin {
    pub provider: Provider,
    pub users: OidcUsers,
}

/// How claims become users and memberships.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OidcUsers {
    /// The claim that names a user at the first login.
    pub name_claim: String,
    pub mappings: Vec<ClaimMapping>,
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
    name_claim: String,
    memberships: BTreeMap<Target, BTreeSet<String>>,
}

impl OidcUsers {
    pub(super) fn user_of(&self, claims: &Claims) -> ExternalUser {
        let first = |claim: &str| claims.values(claim).into_iter().next().unwrap_or_default();
        let profile = User {
            display_name: first("name"),
            email: first("email"),
            ..User::default()
        };
        let user = User {
            name: first(&self.name_claim),
            external_id: blake3::hash(
                [claims.issuer.as_str(), &claims.subject]
                    .join("\0")
                    .as_bytes(),
            )
            .to_hex()
            .to_string(),
            // An unusable profile does not prevent the login.
            ..users::check_profile(&profile).map_or_else(|_| User::default(), |()| profile)
        };
        let mut memberships = BTreeMap::<_, BTreeSet<_>>::new();
        for mapping in self
            .mappings
            .iter()
            .filter(|mapping| claims.values(&mapping.claim).contains(&mapping.value))
        {
            let groups = mapping
                .groups
                .iter()
                .map(|group| (Target::Group(group.to_lowercase()), &[][..]));
            let environments = mapping
                .environment_roles
                .iter()
                .map(|(id, roles)| (Target::in_environment(id), &roles[..]));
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
        ExternalUser {
            user,
            name_claim: self.name_claim.clone(),
            memberships,
        }
    }
}

impl ExternalUser {
    /// Returns the user to store, and the revision of the stored one; 0 at the first login.
    pub(super) fn resolve(&self, state: &dyn StateReader) -> Result<(User, u64), AdminError> {
        if let Some(stored) = USERS
            .by_key(state, "", &self.user.external_id)?
            .map(User::of)
            .transpose()?
        {
            let User { name, disabled, .. } = stored.value;
            return Ok((
                User {
                    name,
                    disabled,
                    ..self.user.clone()
                },
                stored.revision,
            ));
        }
        let rejected = |reason: String| AdminError::from(AuthError::LoginRejected(reason));
        let name = users::user_name(&self.user.name);
        let name = name.map_err(|violation| {
            rejected(format!(
                "the claim {} is no user name: {violation}",
                self.name_claim
            ))
        })?;
        // Linking by name would let a person who can choose their name at the provider take over an account.
        match User::get(state, &name)? {
            Some(_) => Err(rejected(format!(
                "the name {name:?} belongs to another account"
            ))),
            None => Ok((
                User {
                    name,
                    ..self.user.clone()
                },
                0,
            )),
        }
    }

    /// Replaces the mapped memberships of the user `name`. Those granted by hand stay as they are.
    pub(super) fn map_memberships(
        &self,
        state: &dyn StateReader,
        name: &str,
        write: &mut PreparedWrite,
    ) -> Result<(), AdminError> {
        let member = Member::User(name.to_owned());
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
                    "",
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
                None if stored.is_mapped => write.ops.push(MEMBERSHIPS.delete_op("", &stored.id())),
                Some(same) if !stored.is_mapped || *same == stored => {
                    drop(wanted.remove(&stored.target))
                }
                _ => {}
            }
        }
        write.ops.extend(wanted.values().map(Membership::put_op));
        Ok(())
    }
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
