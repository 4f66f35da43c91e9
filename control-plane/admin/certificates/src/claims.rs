//! No team controls the certificate of another team's host.
//!
//! As with routes, a write that would affect something is rejected unless the caller may edit that too.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_control_admin_apis::{claims::claims_of, isolation::RouteIndex};
use tidegate_control_admin_core::{
    AdminError, AuthorizeRule, PendingWrite, lookup, write::Notices,
};
use tidegate_control_rights::{Principal, Target};
use tidegate_model::{
    ApiObject, ErrorCode, Kind, ListenerClaim, Notice, NoticeCode, Violation,
    access::{Action, Permission},
    certificate::{CHALLENGE_PATH, Certificate},
    validate::{is_preferred_host, without_port},
};
use tidegate_state::{
    ApiId, Collection as _, EnvironmentId, Op, StateReader,
    derived::DerivedIndex as _,
    op::{DeleteApi, Deploy, PutDocument},
};

use crate::{
    deployed::{deployed_object, has_certificates, owned_by, parse_object},
    hosts::{gets_challenges, host_of, is_named_by, overlapping},
    rights::Owner,
    stored::{CERTIFICATES, Stored, read_spec},
};

/// The write rule that compares the hosts of certificates with each other, and with those of deployed APIs.
pub struct HostClaims;

impl AuthorizeRule for HostClaims {
    fn authorize(&self, write: &PendingWrite<'_>, notices: &mut Notices) -> Result<(), AdminError> {
        let check = Check {
            state: write.state,
            principal: write.principal,
            ops: &write.prepared.ops,
        };
        check.ops.iter().try_for_each(|op| match op {
            Op::PutDocument(op) if op.kind == CERTIFICATES.kind => check.certificate(op, notices),
            Op::Deploy(op) => check.deployment(op, notices),
            Op::DeleteApi(op) => check.api_deletion(op),
            _ => Ok(()),
        })
    }
}

/// Returns whether clients can reach a listener under a name that it does not list.
fn may_reach(claim: &ListenerClaim, name: &str) -> bool {
    host_of(claim).is_none_or(|host| {
        host.strip_prefix('*')
            .is_some_and(|suffix| name.ends_with(suffix))
    })
}

/// Returns whether a listener that [`may_reach`] `name` has as much right to it as the listeners `own`.
fn contests(
    claim: &ListenerClaim,
    name: &str,
    own: &[ListenerClaim],
    before: Option<&Certificate>,
) -> bool {
    let words = |name: &str| format!("-{}-", name.replace('.', "-"));
    match &claim.host {
        // The certificate already has the host, and only moves to other edges.
        None if before.is_some_and(|before| before.hosts.iter().any(|host| host == name)) => false,
        // To an authority, a host belongs to the API that gets its challenges.
        None => {
            gets_challenges(claim)
                && !own.iter().any(|own| {
                    host_of(own) == Some(name)
                        && CHALLENGE_PATH.starts_with(&own.path)
                        && gets_challenges(own)
                })
        }
        Some(host) if claim.has_brokers => {
            name.starts_with('*') || words(name).contains(&words(host))
        }
        Some(_) => true,
    }
}

/// Returns the manifest that `put` replaces.
fn replaced(state: &dyn StateReader, put: &PutDocument) -> Result<Option<Certificate>, AdminError> {
    CERTIFICATES
        .get(state, &put.environment, &put.record.id)?
        .map(|stored| read_spec(&stored.value))
        .transpose()
}

/// Returns the hosts of a stored certificate that its team may keep in `spec`.
fn granted<'a>(before: Option<&'a Certificate>, spec: &Certificate) -> &'a [String] {
    before
        .filter(|before| before.tags == spec.tags && before.tag_match == spec.tag_match)
        .map_or(&[], |before| &before.hosts)
}

/// Returns the hosts for which edges must prefer any other certificate: those that a team has added while another team's API
/// listens on every host. Only edges know whether its clients use such a host, with a certificate file.
pub(crate) fn fallback_hosts(
    write: &PendingWrite<'_>,
    put: &PutDocument,
    stored: &Stored,
) -> Result<Vec<String>, AdminError> {
    let before = replaced(write.state, put)?;
    let (granted, mut hosts) = (
        granted(before.as_ref(), &stored.spec),
        stored.spec.hosts.clone(),
    );
    hosts.retain(|host| !granted.contains(host) || stored.progress.fallback_hosts.contains(host));
    if hosts.is_empty() || write.principal.is_admin() {
        return Ok(Vec::new());
    }
    let index = RouteIndex::of(write.state, &put.environment)?;
    for claim in index.deployed().flat_map(|(routes, _)| &routes.claims) {
        if host_of(claim).is_none()
            && !write.principal.may(
                &Target::api(&put.environment, &ApiId::unchecked(&claim.api_id)),
                Permission::Definition,
                Action::Update,
            )?
        {
            return Ok(hosts);
        }
    }
    Ok(Vec::new())
}

/// A team's hosts are those that the rules of routes and the restricted domains have let it deploy.
fn require_served(claims: &[ListenerClaim], hosts: &[&String]) -> Result<(), AdminError> {
    let names: Vec<_> = claims
        .iter()
        .filter_map(|claim| claim.host.as_deref())
        .map(without_port)
        .collect();
    match hosts.iter().find(|host| {
        !names
            .iter()
            .any(|name| name == *host || is_preferred_host(host, name))
    }) {
        Some(host) => Err(Violation::new(
            "hosts",
            host,
            "hosts that the API is deployed at; an administrator can add others",
        )
        .into()),
        None => Ok(()),
    }
}

fn taken(conflict: &str) -> AdminError {
    let message =
        format!("{conflict}, which you may not edit: choose another host, or ask an administrator");
    AdminError::Exists {
        code: ErrorCode::ClaimTaken,
        message,
    }
}

struct Check<'a> {
    state: &'a dyn StateReader,
    principal: &'a Principal<'a>,
    ops: &'a [Op],
}

impl Check<'_> {
    /// An administrator can grant a host by storing the certificate. Its team can then replace it, unless another team names that
    /// host.
    fn certificate(&self, put: &PutDocument, notices: &mut Notices) -> Result<(), AdminError> {
        let (environment, record) = (&put.environment, &put.record);
        let (spec, before) = (read_spec(record)?, replaced(self.state, put)?);
        let granted = granted(before.as_ref(), &spec);
        let hosts = spec.hosts.iter();
        let added: Vec<_> = hosts.filter(|host| !granted.contains(host)).collect();
        let mut notify = |message| {
            let notice = Notice::new(NoticeCode::HostShared, "hosts", message);
            notices.add(Kind::Certificate, &record.id, notice);
        };
        for host in &added {
            for other in overlapping(self.state, environment, host)?
                .iter()
                .filter(|other| other.id != record.id)
            {
                if !Owner::of(other)?.allows(self.principal, environment, Action::Update)? {
                    return Err(taken(&format!("{host} has another certificate")));
                }
                notify(format!(
                    "{host} is also served by the certificate {:?}",
                    other.name
                ));
            }
        }
        let is_admin = self
            .principal
            .rights(&Target::in_environment(environment))?
            .is_admin();
        if is_admin && spec.api.is_none() {
            return Ok(());
        }
        let object = match &spec.api {
            Some(api) => deployed_object(self.state, self.ops, environment, api)?,
            None => None,
        };
        let own = object.map_or_else(Vec::new, |object| claims_of(&object.definition));
        let can_fall_back = spec.api.is_some();
        let index = RouteIndex::of(self.state, environment)?;
        let claims = index.deployed().flat_map(|(routes, _)| &routes.claims);
        for claim in claims.filter(|claim| spec.api.as_deref() != Some(&claim.api_id)) {
            let named = spec.hosts.iter().find(|host| is_named_by(claim, host));
            let reached = || added.iter().copied().filter(|host| may_reach(claim, host));
            let is_lost =
                |host: &str| !can_fall_back || contests(claim, host, &own, before.as_ref());
            let contested = named.or_else(|| reached().find(|host| is_lost(host)));
            let Some(host) = contested.or_else(|| reached().next()) else {
                continue;
            };
            let conflict = format!("clients can use {host} for another team's API");
            if self.may_edit(environment, &ApiId::unchecked(&claim.api_id))? {
                // Every name reaches an API without a host.
                if claim.host.is_some() || contested.is_some() {
                    notify(format!(
                        "clients can also use {host} for the API {:?}",
                        claim.api_name
                    ));
                }
            } else if contested.is_some() {
                return Err(taken(&conflict));
            } else {
                notify(format!(
                    "{conflict}, so an edge prefers any other certificate that it has for the host"
                ));
            }
        }
        if spec.api.is_some() && !is_admin {
            require_served(&own, &added)
        } else {
            Ok(())
        }
    }

    /// An API that joined the host of another API's certificate would depend on that team, and keep it from replacing it.
    fn deployment(&self, op: &Deploy, notices: &mut Notices) -> Result<(), AdminError> {
        let environment = &op.environment;
        if !has_certificates(self.state, environment)? {
            return Ok(());
        }
        let hosts = |object: ApiObject<Value>| {
            claims_of(&object.definition)
                .into_iter()
                .filter_map(|claim| Some((without_port(claim.host.as_ref()?).to_owned(), claim)))
                .collect::<BTreeMap<_, _>>()
        };
        let object = parse_object(op)?;
        let before = lookup::live_object(self.state, environment, &op.api_id)?
            .map(hosts)
            .unwrap_or_default();
        for (host, claim) in hosts(object)
            .iter()
            .filter(|(host, _)| !before.contains_key(*host))
        {
            for record in overlapping(self.state, environment, host)? {
                let spec = read_spec(&record)?;
                let Some(api) = spec.api.filter(|api| {
                    *api != op.api_id && spec.hosts.iter().any(|name| is_named_by(claim, name))
                }) else {
                    continue;
                };
                let conflict = format!("the certificate of {host} belongs to another API");
                if !self.may_edit(environment, &api)? {
                    return Err(taken(&conflict));
                }
                notices.add(
                    Kind::Api,
                    &op.api_id,
                    Notice::new(NoticeCode::HostShared, "listeners", conflict),
                );
            }
        }
        Ok(())
    }

    /// The certificates of an API are deleted with it, which must not leave another API without one.
    fn api_deletion(
        &self,
        DeleteApi {
            environment, id, ..
        }: &DeleteApi,
    ) -> Result<(), AdminError> {
        let is_deleted = |api: &str| {
            self.ops
                .iter()
                .any(|op| matches!(op, Op::DeleteApi(op) if op.id.as_str() == api))
        };
        for record in owned_by(self.state, environment, id)? {
            let hosts = read_spec(&record)?.hosts;
            let is_moved = |op: &Op| matches!(op, Op::PutDocument(op) if op.kind == CERTIFICATES.kind && (op.record.id == record.id || op.record.name == record.name));
            let uses = |claim: &ListenerClaim| {
                hosts.iter().any(|host| is_named_by(claim, host)) && !is_deleted(&claim.api_id)
            };
            if self.ops.iter().any(is_moved)
                || RouteIndex::of(self.state, environment)?
                    .deployed()
                    .any(|(routes, _)| routes.claims.iter().any(uses))
            {
                let message = format!(
                    "another API uses a host of the certificate {:?}: first change its field api in a write of its own, or delete it",
                    record.name
                );
                return Err(AdminError::precondition(ErrorCode::AssetInUse, message));
            }
        }
        Ok(())
    }

    fn may_edit(&self, environment: &EnvironmentId, api: &ApiId) -> Result<bool, AdminError> {
        Ok(self.principal.may(
            &Target::api(environment, api),
            Permission::Definition,
            Action::Update,
        )?)
    }
}
