//! No team controls the certificate of another team's host.
//!
//! As with routes, a write that would affect something is rejected unless the caller may edit that too.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tidegate_control_access::{Principal, Target};
use tidegate_control_admin_apis::{claims::claims_of, isolation::RouteIndex};
use tidegate_control_admin_core::{
    AdminError, PendingWrite, WriteRule, lookup, paging, write::Notices,
};
use tidegate_model::{
    ApiObject, ErrorCode, Kind, ListenerClaim, Notice, NoticeCode, Violation,
    access::{Action, Permission},
    certificate::covers,
    validate::{is_preferred_host, without_port},
};
use tidegate_state::{
    ApiId, Collection as _, DocumentRecord, EnvironmentId, Op, ResourceKind, StateReader,
    derived::DerivedIndex as _,
    key,
    op::{DeleteApi, Deploy, PutDocument},
    query,
};

use crate::{
    deployed::{deployed_object, parse_object},
    progress::digest,
    rights::Owner,
    stored::{CERTIFICATES, read_spec},
};

/// The write rule that compares the hosts of certificates with each other, and with those of deployed APIs.
pub struct HostClaims;

impl WriteRule for HostClaims {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        let check = Check {
            state: write.state,
            principal: write.principal,
            ops: &write.prepared.ops,
        };
        check.ops.iter().try_for_each(|op| match op {
            Op::PutDocument(op) if op.kind == CERTIFICATES.kind => {
                check.certificate(op, &mut write.notices)
            }
            Op::Deploy(op) => check.deployment(op, &mut write.notices),
            Op::DeleteApi(op) => check.api_deletion(op),
            _ => Ok(()),
        })
    }
}

/// Returns the secondary key for one host of a certificate. The hosts that a wildcard matches share a prefix.
pub(crate) fn host_key(host: &str, id: &Value) -> String {
    let (label, domain) = host.split_once('.').unwrap_or((host, ""));
    format!("{domain}/{label}/{}", digest(id))
}

/// Returns whether a listener names a host that a certificate for `name` serves.
fn is_named_by(claim: &ListenerClaim, name: &str) -> bool {
    claim
        .host
        .as_deref()
        .is_some_and(|host| covers(name, without_port(host)))
}

/// Returns whether clients can reach a listener under a name that it does not list. Edges add a domain to Kafka's hosts.
fn may_reach(claim: &ListenerClaim, name: &str) -> bool {
    let host = claim
        .host
        .as_deref()
        .filter(|_| !claim.has_brokers)
        .map(without_port);
    host.is_none_or(|host| {
        host.strip_prefix('*')
            .is_some_and(|suffix| name.ends_with(suffix))
    })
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
    fn certificate(
        &self,
        PutDocument {
            environment,
            record,
            ..
        }: &PutDocument,
        notices: &mut Notices,
    ) -> Result<(), AdminError> {
        let spec = read_spec(record)?;
        let before = CERTIFICATES
            .get(self.state, environment, &record.id)?
            .map(|it| read_spec(&it.value))
            .transpose()?;
        let granted = before
            .filter(|before| before.tags == spec.tags)
            .map(|before| before.hosts)
            .unwrap_or_default();
        let added = Vec::from_iter(spec.hosts.iter().filter(|host| !granted.contains(host)));
        let mut notify = |message| {
            notices.add(
                Kind::Certificate,
                &record.id,
                Notice::new(NoticeCode::HostShared, "hosts", message),
            )
        };
        for host in &added {
            for other in self
                .overlapping(environment, host)?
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
        for (routes, _) in RouteIndex::of(self.state, environment)?.deployed() {
            for claim in routes
                .claims
                .iter()
                .filter(|claim| spec.api.as_deref() != Some(&claim.api_id))
            {
                let named = spec.hosts.iter().find(|host| is_named_by(claim, host));
                let Some(host) =
                    named.or_else(|| added.iter().copied().find(|host| may_reach(claim, host)))
                else {
                    continue;
                };
                if !self.may_edit(environment, &ApiId::from(&claim.api_id))? {
                    return Err(taken(&format!(
                        "clients can use {host} for another team's API"
                    )));
                }
                notify(format!(
                    "clients can also use {host} for the API {:?}",
                    claim.api_name
                ));
            }
        }
        match &spec.api {
            Some(api) if !is_admin => self.require_served(environment, api, &added),
            _ => Ok(()),
        }
    }

    /// A team's hosts are those that the rules of routes and the restricted domains have let it deploy.
    fn require_served(
        &self,
        environment: &EnvironmentId,
        api: &ApiId,
        hosts: &[&String],
    ) -> Result<(), AdminError> {
        let object = deployed_object(self.state, self.ops, environment, api)?;
        let claims = object
            .map(|object| claims_of(&object.definition))
            .unwrap_or_default();
        let names = Vec::from_iter(
            claims
                .iter()
                .filter_map(|claim| claim.host.as_deref())
                .map(without_port),
        );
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

    /// An API that joined the host of another API's certificate would depend on that team, and keep it from replacing it.
    fn deployment(&self, op: &Deploy, notices: &mut Notices) -> Result<(), AdminError> {
        let environment = &op.environment;
        if CERTIFICATES
            .names(self.state, environment, None, 1)?
            .items
            .is_empty()
        {
            return Ok(());
        }
        let hosts = |object: ApiObject<Value>| {
            BTreeMap::from_iter(
                claims_of(&object.definition)
                    .into_iter()
                    .filter_map(|it| Some((without_port(it.host.as_ref()?).to_owned(), it))),
            )
        };
        let object = parse_object(op)?;
        let before = lookup::live_object(self.state, environment, &op.api_id)?
            .map(hosts)
            .unwrap_or_default();
        for (host, claim) in hosts(object)
            .iter()
            .filter(|(host, _)| !before.contains_key(*host))
        {
            for record in self.overlapping(environment, host)? {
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
        let owner = key::resource(ResourceKind::Api, environment, id);
        for stored in CERTIFICATES
            .owned_by(self.state, environment, &owner, None, query::PAGE_MAX)?
            .items
        {
            let (record, hosts) = (&stored.value, read_spec(&stored.value)?.hosts);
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

    /// Returns the certificates that serve a server name which `host` matches.
    fn overlapping(
        &self,
        environment: &EnvironmentId,
        host: &str,
    ) -> Result<Vec<DocumentRecord>, AdminError> {
        let prefixes = match host.split_once('.').unwrap_or((host, "")) {
            ("*", domain) => vec![format!("{domain}/")],
            (label, domain) => vec![format!("{domain}/{label}/"), format!("{domain}/*/")],
        };
        let (mut ids, mut records) = (BTreeSet::new(), Vec::new());
        for prefix in prefixes {
            paging::for_each(
                |after| {
                    CERTIFICATES.keys_from(self.state, environment, &prefix, after, query::PAGE_MAX)
                },
                |(_, id)| ids.extend([id]),
            )?;
        }
        for id in ids {
            records.extend(
                CERTIFICATES
                    .get(self.state, environment, &id)?
                    .map(|found| found.value),
            );
        }
        Ok(records)
    }
}
