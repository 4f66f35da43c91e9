//! Checks one document by itself.

use serde_json::Value;
use tidegate_certificate::KeyPair;
use tidegate_check::Checked;
use tidegate_model::{
    Api, ApplicationDocument, Asset, Notice, Violation,
    certificate::{CERTIFICATE, Certificate, Source},
    declared_kinds::manifest_violations,
    deployed_part::{deployed_part, map_to_draft},
    document::{ApiDocument, AssetDocument, Manifest, SourceDocument, unsupported},
    gateway::{GATEWAY, Gateway},
    limits,
};

/// Results for one document.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) violations: Vec<Violation>,
    /// What keeps a valid document from being deployed.
    pub(super) undeployable: Vec<Violation>,
    pub(super) notices: Vec<Notice>,
}

pub(super) fn check(document: &SourceDocument) -> Findings {
    match document {
        SourceDocument::Api(api) => check_api(api),
        SourceDocument::Asset(asset) => check_asset(asset),
        SourceDocument::Manifest(manifest) => Findings {
            violations: check_manifest(manifest),
            undeployable: Vec::from_iter(
                unusable_certificate(manifest).or_else(|| unusable_gateway(manifest)),
            ),
            ..Findings::default()
        },
        SourceDocument::Application(application) => Findings {
            notices: application.notices.clone(),
            undeployable: unusable_application(application),
            ..Findings::default()
        },
        SourceDocument::Subscription(subscription) => Findings {
            notices: subscription.notices.clone(),
            ..Findings::default()
        },
        SourceDocument::LeftOut { notice, .. } => Findings {
            notices: vec![notice.clone()],
            ..Findings::default()
        },
        SourceDocument::Resource(_) => Findings::default(),
        SourceDocument::Unsupported { kind, name } => Findings {
            violations: vec![unsupported(kind, name)],
            ..Findings::default()
        },
    }
}

fn check_api(document: &ApiDocument) -> Findings {
    let Checked {
        violations,
        notices,
        ..
    } = tidegate_check::check(&document.canonical, &[]);
    let undeployable = if violations.is_empty() {
        undeployable(&document.canonical)
    } else {
        Vec::new()
    };
    Findings {
        violations,
        undeployable,
        notices: [document.notices.clone(), notices].concat(),
    }
}

/// Returns what would block a draft's deployment. Checks only what edges receive, so no pages,
/// descriptions or unpublished plans.
fn undeployable(draft: &Value) -> Vec<Violation> {
    let definition = deployed_part(draft);
    let reasons = match Api::from_canonical(&definition) {
        Ok(api) => tidegate_check::undeployable(&definition, &api),
        // The definition cannot be parsed until its templates and secrets are resolved.
        Err(_violations) => tidegate_check::unresolved(&definition),
    };
    map_to_draft(draft, reasons)
}

fn check_manifest(manifest: &Manifest) -> Vec<Violation> {
    manifest_violations(manifest).unwrap_or_else(|| vec![manifest.unsupported()])
}

/// Returns the first certificate of a Gateway that cannot be used with its unsealed key.
fn unusable_gateway(manifest: &Manifest) -> Option<Violation> {
    if manifest.kind != GATEWAY.manifest_kind() {
        return None;
    }
    let gateway = Gateway::read(&manifest.spec().ok()?).ok()?;
    let mut pairs: Vec<_> = gateway
        .backend_certificate
        .iter()
        .map(|pair| ("backendCertificate".to_owned(), pair))
        .collect();
    for (index, port) in gateway.ports.iter().enumerate() {
        for (position, listener) in port.listeners.iter().enumerate() {
            let path = format!("ports[{index}].listeners[{position}].certificates");
            let certificates = listener.certificates.iter().enumerate();
            pairs.extend(certificates.map(|(number, pair)| (format!("{path}[{number}]"), pair)));
        }
    }
    pairs.retain(|(_, pair)| !tidegate_sealing::is_sealed(&pair.key));
    pairs.iter().find_map(|(path, pair)| {
        let error = KeyPair::parse(&pair.certificate, &pair.key).err()?;
        Some(Violation::new(
            format!("{path}.{}", error.field()),
            "",
            error.to_string(),
        ))
    })
}

/// A sealed key can only be checked by its cluster.
fn unusable_certificate(manifest: &Manifest) -> Option<Violation> {
    if manifest.kind != CERTIFICATE.manifest_kind() {
        return None;
    }
    let certificate = Certificate::read(&CERTIFICATE.read(manifest).ok()?.canonical).ok()?;
    let Source::Uploaded { chain, key } = &certificate.source else {
        return None;
    };
    if tidegate_sealing::is_sealed(key.expose()) {
        return None;
    }
    match KeyPair::parse(chain.expose(), key.expose()) {
        Err(error) => Some(Violation::new(error.field(), "", error.to_string())),
        Ok(pair) => {
            let host = certificate.hosts.iter().find(|host| !pair.covers(host))?;
            Some(Violation::new("hosts", host, "a name of the certificate"))
        }
    }
}

fn unusable_application(application: &ApplicationDocument) -> Vec<Violation> {
    let fields = [
        ("name", application.name.as_str(), limits::APPLICATION_NAME),
        (
            "description",
            &application.description,
            limits::APPLICATION_DESCRIPTION,
        ),
        (
            "clientId",
            application.client_id.as_deref().unwrap_or_default(),
            limits::CLIENT_ID,
        ),
    ];
    let too_long = fields
        .into_iter()
        .filter(|(_, text, max)| text.chars().count() > *max);
    too_long
        .map(|(path, text, max)| Violation::new(path, text, format!("at most {max} characters")))
        .chain(tidegate_check::client_certificate_violation(application))
        .collect()
}

fn check_asset(document: &AssetDocument) -> Findings {
    let mut found = Findings {
        notices: document.notices.clone(),
        ..Findings::default()
    };
    match Asset::from_canonical(document.kind, &document.canonical) {
        Ok(asset) => {
            let (violations, of_policies) =
                tidegate_check::check_asset(&document.canonical, &asset);
            found.notices.extend(of_policies);
            found.violations = violations;
            found.undeployable = tidegate_check::undeployable_asset(&document.canonical, &asset);
            found
                .undeployable
                .extend(tidegate_check::dictionary_violation(&asset));
        }
        Err(violations) => found.violations = violations,
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_model::parse_source;

    use super::*;

    /// Returns the paths of the deployment blockers in a definition with these fields.
    fn reasons(members: &Value) -> Vec<String> {
        let mut document = json!({
            "name": "a", "type": "proxy", "gravitee": "4.0.0", "apiVersion": "1",
            "listeners": [{"type": "http", "paths": [{"path": "/a"}],
                           "entrypoints": [{"type": "http-proxy"}]}],
            "endpointGroups": [{"name": "g", "type": "http-proxy", "endpoints": [
                {"name": "e", "type": "http-proxy", "configuration": {"target": "http://b"}}]}],
            "plans": [{"name": "p", "status": "published", "security": {"type": "key-less"}}],
        });
        for (name, value) in members.as_object().unwrap() {
            document[name] = value.clone();
        }
        let parsed = parse_source("a.json", document.to_string().as_bytes()).unwrap();
        let [SourceDocument::Api(api)] = parsed.as_slice() else {
            panic!("{parsed:?}");
        };
        let found = check_api(api);
        assert_eq!(found.violations, []);
        found.undeployable.into_iter().map(|one| one.path).collect()
    }

    #[test]
    fn an_unusable_certificate_of_a_gateway_is_named() {
        let listener = json!({"name": "web", "certificates": [{"certificate": "a", "key": "b"}]});
        let manifest = json!({
            "apiVersion": "tidegate/v1", "kind": "Gateway", "metadata": {"name": "eu.main"},
            "spec": {"tag": "eu", "ports": [{"port": 443, "protocol": "https", "listeners": [listener]}]},
        });
        let parsed = parse_source("a.json", manifest.to_string().as_bytes()).unwrap();
        let path = check(&parsed[0]).undeployable.remove(0).path;
        assert!(path.starts_with("ports[0].listeners[0].certificates[0]."));
    }

    #[test]
    fn only_deployed_parts_block_deployment() {
        let secret = "{#secrets.get('/k/test', 'a')}";
        let plan = |status: &str| {
            let flow = json!({"name": secret});
            json!({"name": status, "status": status, "security": {"type": "key-less"},
                   "flows": [flow]})
        };
        assert!(reasons(&json!({"description": secret})).is_empty());
        assert!(reasons(&json!({"pages": [{"name": "p", "content": secret}]})).is_empty());
        let plans = json!({"plans": [plan("closed"), plan("published")]});
        let found = reasons(&plans);
        assert!(found[0].starts_with("plans[1].flows[0]"), "{found:?}");
    }
}
