//! The hooks of the kind `Certificate`.

use bytes::Bytes;
use serde::Deserialize as _;
use serde_json::{Value, json};
use tidegate_control_acme::Network;
use tidegate_control_admin_core::{
    AdminError,
    authorization::{Check, DocumentChange, KindRules, Watcher},
    lookup,
    private_keys::PrivateKeys,
    resource::{
        Request, api_owned,
        plain::{PlainHooks, Viewer},
    },
};
use tidegate_control_rights::{Target, decode};
use tidegate_model::{
    Notice, NoticeCode, Violation,
    access::Action,
    certificate::{CERTIFICATE, Certificate, Source},
    document::PlainKind,
    lenient::Lenient as _,
};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{Collection as _, DocumentRecord, EnvironmentId, ReadError, StateReader};
use tidegate_telemetry::clock::now_ms;

use crate::{
    hosts::host_key,
    rights::Owner,
    secrets,
    status::{Status, chain_problem, rejection},
    stored::{CERTIFICATES, Stored},
    upload::{self, Pem},
};

pub struct Certificates;

impl PlainHooks for Certificates {
    fn definition(&self) -> &'static PlainKind {
        &CERTIFICATE
    }

    fn keys(&self, document: &Value) -> Vec<String> {
        let hosts = Certificate::read(document)
            .map(|spec| spec.hosts)
            .unwrap_or_default();
        hosts
            .iter()
            .map(|host| host_key(host, &document["id"]))
            .collect()
    }

    /// Also seals, because secrets are bound to the ID of the API.
    fn resolve(
        &self,
        request: Request<'_>,
        before: Option<&Value>,
        document: &mut Value,
    ) -> Result<(), AdminError> {
        require_readable(request, before, document)?;
        let mut spec = Certificate::read(document).map_err(AdminError::Invalid)?;
        if let Some(name) = &mut spec.api {
            let found = lookup::existing(lookup::api(request.state, request.environment, name))?;
            let api = found
                .ok_or_else(|| Violation::new("api", &name, "the ID or name of an API"))?
                .value;
            let draft = lookup::document(&api)?;
            if document["tags"].is_null()
                && let Ok(tags) = Vec::deserialize(&draft["tags"])
            {
                if let Some(tag_match) = draft.get("tagMatch") {
                    document["tagMatch"] = tag_match.clone();
                }
                document["tags"] = json!(tags);
                spec.tags = tags;
            }
            *name = api.id;
        }
        for (field, value) in [("api", json!(spec.api)), ("tags", json!(spec.tags))] {
            if let Some(written) = document.get_mut(field) {
                *written = value;
            }
        }
        match spec.source {
            Source::Secret { .. } => Ok(()),
            Source::Uploaded { chain, key } => {
                let keys =
                    PrivateKeys::new(request, before.and_then(|document| Pem::of(document).key))?;
                let pair = upload::parse(chain.expose(), &keys.open(key.expose())?)?;
                upload::store(request.key, &pair, &spec.hosts, before, document)?;
                // The hosts may now be those of the chain.
                Certificate::read(document)
                    .map(drop)
                    .map_err(AdminError::Invalid)
            }
            Source::Acme(acme) => {
                if acme
                    .trusted_certificates
                    .as_deref()
                    .is_some_and(|pem| Network::parse_roots(pem).is_err())
                {
                    return Err(AdminError::field(
                        "acme.trustedCertificates",
                        "certificates in PEM",
                    ));
                }
                secrets::seal(request.key, spec.api.as_ref(), *acme, document)
            }
        }
    }

    fn notices(
        &self,
        _state: &dyn StateReader,
        document: &Value,
    ) -> Result<Vec<Notice>, AdminError> {
        let chain = Pem::of(document).certificate;
        let problem = chain.and_then(|chain| chain_problem(chain, now_ms()));
        let problem = problem.map(|problem| {
            Notice::new(
                NoticeCode::CertificateChain,
                "certificate",
                problem.to_string(),
            )
        });
        Ok(Vec::from_iter(problem))
    }

    fn owners(&self, environment: &EnvironmentId, document: &Value) -> Vec<Bytes> {
        api_owned::owners(environment, document)
    }

    /// Shows the API by its current name.
    fn view(
        &self,
        viewer: Viewer<'_>,
        record: &DocumentRecord,
    ) -> Result<Option<String>, AdminError> {
        let (owner, mut document) = (Owner::of(record)?, decode::<Value>(record)?);
        if let Some(id) = &owner.api {
            let api = lookup::api(viewer.state, viewer.environment, id)?.value;
            api_owned::refer_to(&mut document, &api.name);
        }
        Ok(owner
            .allows(viewer.principal, viewer.environment, Action::Read)?
            .then(|| document.to_string()))
    }

    fn status_edges(&self) -> Option<fn(&PeerEdge) -> bool> {
        Some(|edge| !edge.nacks.is_empty())
    }

    fn status(
        &self,
        viewer: Viewer<'_>,
        record: &DocumentRecord,
        edges: &[PeerEdge],
    ) -> Result<Option<Value>, AdminError> {
        let stored = Stored::with_manifest(viewer.state, viewer.environment, record)?;
        let rejection = rejection(viewer.state, &stored.reference, edges)?;
        Ok(Some(json!(
            Status::of(stored, now_ms()).with_rejection(rejection)
        )))
    }
}

/// Two teams may choose the same name. A diff would show the stored certificate.
fn require_readable(
    request: Request<'_>,
    before: Option<&Value>,
    document: &Value,
) -> Result<(), AdminError> {
    if let Some(Ok(owner)) = before.map(Owner::deserialize)
        && !owner.allows(request.principal, request.environment, Action::Read)?
    {
        return Err(api_owned::name_taken("certificate", document));
    }
    Ok(())
}

impl KindRules for Certificates {
    fn authorize_document(
        &self,
        check: &Check<'_>,
        change: &DocumentChange<'_>,
    ) -> Result<(), AdminError> {
        for record in change.before.iter().chain(change.after) {
            let (owner, environment) = (Owner::of(record)?, change.environment);
            match &owner.api {
                Some(api) if check.created.contains(&Target::api(environment, api)) => {
                    owner.require_tags(check.principal, &Target::in_environment(environment))?;
                }
                _ => owner.require(check.principal, environment, change.action())?,
            }
        }
        Ok(())
    }

    fn sees_event(&self, watcher: Watcher<'_>, id: &str) -> Result<Option<bool>, ReadError> {
        let stored = CERTIFICATES.get(watcher.state, watcher.environment, id)?;
        stored
            .map(|stored| {
                Owner::of(&stored.value)?.allows(
                    watcher.principal,
                    watcher.environment,
                    Action::Read,
                )
            })
            .transpose()
    }
}
