//! Derives the object and the progress of a certificate from its new manifest.

use std::collections::BTreeMap;

use tidegate_control_admin_core::{AdminError, PendingWrite, PreparedWrite, WriteRule, paging};
use tidegate_model::{
    ErrorCode,
    certificate::{Material, Source},
};
use tidegate_state::{
    Collection as _, Op, ResourceKind, StateReader, key,
    op::{Deploy, PutDocument},
    query,
};

use crate::{
    deployed::{deployed_object, parse_object},
    stored::{CERTIFICATES, Stored},
};

const ENVIRONMENT_MAX: usize = 20_000;
/// So that one API does not use up those of the environment.
const API_MAX: usize = 100;

/// The write rule that sends stored certificates to the edges.
pub struct PublishCertificates;

impl WriteRule for PublishCertificates {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        let puts = Vec::from_iter(write.prepared.ops.iter().filter_map(|op| match op {
            Op::PutDocument(put) if put.kind == CERTIFICATES.kind => Some(put),
            _ => None,
        }));
        check_counts(write.state, &puts)?;
        for put in puts {
            write
                .records
                .append(publish(write.state, &write.prepared.ops, put)?);
        }
        for op in &write.prepared.ops {
            if let Op::Deploy(op) = op {
                write
                    .records
                    .append(follow_owner(write.state, &write.prepared.ops, op)?);
            }
        }
        Ok(())
    }
}

/// Gives the certificates of an API the group that owns its new deployment, because access rules of secrets name that.
fn follow_owner(
    state: &dyn StateReader,
    ops: &[Op],
    deploy: &Deploy,
) -> Result<PreparedWrite, AdminError> {
    let (environment, mut write) = (&deploy.environment, PreparedWrite::default());
    let api = key::resource(ResourceKind::Api, environment, &deploy.api_id);
    for found in CERTIFICATES
        .owned_by(state, environment, &api, None, query::PAGE_MAX)?
        .items
    {
        let is_written = ops.iter().any(|op| match op {
            Op::PutDocument(op) => op.kind == CERTIFICATES.kind && op.record.id == found.value.id,
            Op::DeleteDocument(op) => op.kind == CERTIFICATES.kind && op.id == found.value.id,
            _ => false,
        });
        let stored = Stored::with_manifest(state, environment, &found.value)?;
        if !is_written
            && matches!(stored.material, Some(Material::Secret { .. }))
            && let owner_group = parse_object(deploy)?.owner_group
            && owner_group != stored.owner_group
        {
            write.append(
                Stored {
                    owner_group,
                    ..stored
                }
                .write(),
            );
        }
    }
    Ok(write)
}

fn publish(
    state: &dyn StateReader,
    ops: &[Op],
    put: &PutDocument,
) -> Result<PreparedWrite, AdminError> {
    let mut stored = Stored::with_manifest(state, &put.environment, &put.record)?;
    stored.owner_group = match &stored.spec.api {
        Some(api) => deployed_object(state, ops, &put.environment, api)?
            .and_then(|object| object.owner_group),
        None => None,
    };
    // The change may have corrected the cause of a failure, so a new order starts at once.
    (stored.progress.order, stored.progress.failure) = (None, None);
    let material = match &stored.spec.source {
        // Edges keep what they have until the order is complete, even an uploaded certificate.
        Source::Acme(_) => return Ok(stored.write()),
        Source::Secret { chain, key } => Material::Secret {
            chain: chain.clone(),
            key: key.clone(),
        },
        Source::Uploaded { chain, key } => {
            let (_, validity) = tidegate_certificate::names_and_validity(chain.expose())
                .ok_or_else(|| AdminError::field("certificate", "X.509 certificates in PEM"))?;
            Material::Stored {
                chain: chain.expose().clone(),
                key: key.expose().clone(),
                validity,
            }
        }
    };
    if stored.material.as_ref() != Some(&material) {
        (stored.material, stored.progress.notice_ms) = (Some(material), 0);
    }
    stored.progress.issued = None;
    Ok(stored.write())
}

/// Counts once for a write, which is in one environment and may create hundreds.
fn check_counts(state: &dyn StateReader, puts: &[&PutDocument]) -> Result<(), AdminError> {
    let Some(environment) = puts.first().map(|put| &put.environment) else {
        return Ok(());
    };
    let (mut total, mut by_api) = (0, BTreeMap::<_, usize>::new());
    for PutDocument { record, .. } in puts {
        let before = CERTIFICATES.get(state, environment, &record.id)?;
        total += usize::from(before.is_none());
        if let Some(api) = record
            .owners
            .first()
            .filter(|_| before.is_none_or(|before| before.value.owners != record.owners))
        {
            *by_api.entry(api).or_default() += 1;
        }
    }
    let exceeded = |owner, limit| {
        Err(AdminError::precondition(
            ErrorCode::Limit,
            format!("an {owner} has at most {limit} certificates"),
        ))
    };
    for (api, added) in by_api {
        if added
            + CERTIFICATES
                .owned_by(state, environment, api, None, API_MAX)?
                .items
                .len()
            > API_MAX
        {
            return exceeded("API", API_MAX);
        }
    }
    if total > 0 {
        paging::for_each(
            |after| CERTIFICATES.names(state, environment, after, query::PAGE_MAX),
            |_| total += 1,
        )?;
    }
    if total > ENVIRONMENT_MAX {
        return exceeded("environment", ENVIRONMENT_MAX);
    }
    Ok(())
}
