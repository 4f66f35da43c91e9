//! Stores asset documents as drafts, and deploys them in the same transaction.

use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError,
    asset_kinds::stored_kind,
    document_text::to_bytes,
    masks, mint,
    resource::{
        Applied, Declarative, DeployOutcome, Deployment, Header, Prepared, Request, by_id_or_name,
        check_name_is_free,
    },
};
use tidegate_model::{
    Asset, AssetKind, Violation,
    asset::ORGANIZATION_ID,
    document::{AssetDocument, set_manager},
};
use tidegate_state::{AssetRecord, Collection as _, Op, Resource};

use super::{
    NewGroup, deploy,
    kind::Assets,
    safe_defaults::Running,
    stored::{document_of, parse_definition},
};
use crate::deployments::StrategyChoice;

impl Declarative for Assets {
    type Document = AssetDocument;
    type Definition = Asset;

    fn header(document: &AssetDocument) -> Header<'_> {
        Header {
            id: document.id.as_deref(),
            name: &document.name,
            etag: document.etag.as_deref(),
        }
    }

    fn target(
        self,
        request: Request<'_>,
        header: Header<'_>,
    ) -> Result<Option<Resource<AssetRecord>>, AdminError> {
        if self.0 == AssetKind::Organization {
            return Ok(stored_kind(self.0).get(
                request.state,
                request.environment,
                ORGANIZATION_ID,
            )?);
        }
        let stored = by_id_or_name(request, self, header)?;
        check_name_is_free(request, self, header)?;
        Ok(stored)
    }

    fn prepare(
        self,
        request: Request<'_>,
        document: &AssetDocument,
        stored: Option<&AssetRecord>,
        before: Option<&Value>,
        seed: &str,
    ) -> Result<Prepared<Self>, AdminError> {
        let mut canonical = with_id(document, stored, &mint::resource_id("asset", seed));
        set_manager(&mut canonical, before, request.managed_by)?;
        if let Some(stored) = stored {
            let running = Running::of(request.state, request.environment, self.0, &stored.id)?;
            let preserved = running.preserved(&canonical, &document.defaulted);
            canonical = preserved.unwrap_or(canonical);
        }
        let mut notices = document.notices.clone();
        notices.extend(request.sealed_values.apply_to_plain_text(
            self.0.kind(),
            &mut canonical,
            before,
        ));
        let asset = validate(self.0, &canonical, stored)?;
        notices.extend(tidegate_check::check_asset(&canonical, &asset).1);
        Ok(Prepared {
            record: record_of(&asset, &canonical)?,
            canonical: Some(canonical),
            definition: asset,
            notices,
        })
    }

    /// Prepares a deployment, if one is requested and there is something new to deploy.
    fn deploy(
        self,
        request: Request<'_>,
        document: &AssetDocument,
        stored: Option<&AssetRecord>,
        prepared: &Prepared<Self>,
    ) -> Result<(DeployOutcome, Vec<Op>), AdminError> {
        let is_wanted =
            request.deployment != Deployment::None && document.desired_deployed != Some(false);
        let Some(canonical) = prepared.canonical.as_ref().filter(|_| is_wanted) else {
            return Ok((DeployOutcome::Skipped, Vec::new()));
        };
        let Request {
            state,
            environment,
            annotation,
            ..
        } = request;
        let asset = &prepared.definition;
        if let Some(stored) = stored
            && deploy::is_live(state, environment, stored, asset, canonical)?
        {
            return Ok((DeployOutcome::UpToDate(stored.deployed_number), Vec::new()));
        }
        let violations =
            deploy::blockers(state, environment, &prepared.record.id, asset, canonical)?;
        if !violations.is_empty() {
            return Err(AdminError::Invalid(violations));
        }
        let deployed_number = stored.map_or(0, |stored| stored.deployed_number);
        let record = AssetRecord {
            deployed_number,
            ..prepared.record.clone()
        };
        let op = deploy::deployment(state, environment, &record, asset, canonical, annotation)?;
        Ok((
            DeployOutcome::Deployed(op.number),
            deploy::stage(
                state,
                op,
                request.is_forced,
                &StrategyChoice::default_unless(request.deployment == Deployment::AllAtOnce),
            )?,
        ))
    }
}

/// Returns the document with an ID and a name.
fn with_id(document: &AssetDocument, stored: Option<&AssetRecord>, new_id: &str) -> Value {
    let id = match (stored, &document.id, document.kind) {
        (_, _, AssetKind::Organization) => ORGANIZATION_ID.to_owned(),
        (Some(stored), _, _) => stored.id.clone(),
        (None, Some(id), _) => id.clone(),
        // Expressions refer to a dictionary by ID, which is derived from the name, as in Gravitee.
        (None, None, AssetKind::Dictionary) => tidegate_model::slug(&document.name),
        (None, None, AssetKind::SharedPolicyGroup) => new_id.to_owned(),
    };
    let mut canonical = document.canonical.clone();
    if let Value::Object(fields) = &mut canonical {
        // Keep an organisation's explicit ID, so that a wrong one is rejected.
        let keeps_id = document.kind == AssetKind::Organization && document.id.is_some();
        if !keeps_id {
            fields.insert("id".to_owned(), json!(id));
        }
        if document.kind == AssetKind::Organization {
            fields.entry("name").or_insert_with(|| json!(id));
        }
    }
    canonical
}

/// Validates an asset document, returning all violations.
fn validate(
    kind: AssetKind,
    canonical: &Value,
    stored: Option<&AssetRecord>,
) -> Result<Asset, AdminError> {
    let asset = Asset::from_canonical(kind, canonical).map_err(AdminError::Invalid)?;
    let (mut violations, _) = tidegate_check::check_asset(canonical, &asset);
    violations.extend(masks::violations(canonical));
    violations.extend(tidegate_check::dictionary_violation(&asset));
    if let (Asset::SharedPolicyGroup(group), Some(stored)) = (&asset, stored) {
        let before = parse_definition(kind, &document_of(stored)?)?;
        if let Asset::SharedPolicyGroup(before) = before {
            // APIs that use the group were deployed against its current phase and API type.
            for (path, is, was) in [
                ("phase", group.phase.as_str(), before.phase.as_str()),
                ("apiType", group.api_kind.as_str(), before.api_kind.as_str()),
            ] {
                if is != was {
                    let expected = format!("{was}: a shared policy group keeps its {path}");
                    violations.push(Violation::new(path, is, expected));
                }
            }
        }
    }
    if violations.is_empty() {
        Ok(asset)
    } else {
        Err(AdminError::Invalid(violations))
    }
}

fn record_of(asset: &Asset, canonical: &Value) -> Result<AssetRecord, AdminError> {
    let text = |name: &str| {
        let text = canonical.get(name).and_then(Value::as_str);
        text.unwrap_or_default().to_owned()
    };
    let (name, alias) = match asset {
        Asset::SharedPolicyGroup(group) => (group.name.clone(), group.cross_id.clone()),
        Asset::Dictionary(dictionary) => (dictionary.name.clone(), dictionary.key().to_owned()),
        Asset::Organization(_) => (text("name"), String::new()),
    };
    Ok(AssetRecord {
        kind: stored_kind(asset.kind()).into(),
        id: text("id"),
        name,
        alias,
        document: to_bytes(canonical)?,
        ..AssetRecord::default()
    })
}

/// Returns the shared policy group of an applied document, which APIs of the same request may refer
/// to.
pub fn group_of(applied: Applied<Assets>) -> Option<NewGroup> {
    let Prepared {
        record, definition, ..
    } = applied.prepared;
    match definition {
        Asset::SharedPolicyGroup(group) => Some(NewGroup {
            id: record.id,
            cross_id: record.alias,
            group,
            is_deployed: matches!(applied.deploys, DeployOutcome::Deployed(_)),
        }),
        Asset::Dictionary(_) | Asset::Organization(_) => None,
    }
}
