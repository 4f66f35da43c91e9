//! `lint`: the checks of `apply`, without a cluster.

use serde_json::{Value, json};
use tidegate_check::Checked;
use tidegate_model::{
    Api, Asset, Notice, Violation,
    declared_kinds::DECLARED_KINDS,
    deployed_part::{deployed_part, map_to_draft},
    document::{
        ApiDocument, AssetDocument, Manifest, SourceDocument, parse_source, resolve_references,
        unsupported,
    },
};

use super::{kinds::KINDS, sources};
use crate::{
    args::{FilesArgs, Format},
    failure::Failure,
    output,
};

/// Results for all files.
#[derive(Debug, Default)]
struct Report {
    documents: usize,
    violations: Vec<Violation>,
    /// Violations that allow a document to be stored but not deployed.
    undeployable: Vec<Violation>,
    /// Number of undeployable documents.
    undeployable_documents: usize,
    /// Each with the file it is about.
    notices: Vec<(String, Notice)>,
}

/// Results for one document.
#[derive(Debug, Default)]
struct Findings {
    violations: Vec<Violation>,
    undeployable: Vec<Violation>,
    notices: Vec<Notice>,
}

/// Checks every file and reports all violations; conflicts between APIs need a cluster.
pub(super) fn run(format: Format, args: &FilesArgs) -> Result<(), Failure> {
    let mut report = Report::default();
    let mut documents = Vec::new();
    for source in sources::read_all(args)? {
        match parse_source(&source.name, &source.content) {
            Err(violations) => report.violations.extend(violations),
            Ok(found) => documents.extend(found.into_iter().map(|one| (source.name.clone(), one))),
        }
    }
    resolve_references(&mut documents);
    for (source, document) in &documents {
        report.check(source, document);
    }
    match format {
        Format::Json | Format::Yaml => output::one(format, &report.value())?,
        Format::Table | Format::Wide => report.print()?,
    }
    match report.violations.len() {
        0 => Ok(()),
        1 => Err(Failure::failed("1 violation")),
        many => Err(Failure::failed(format!("{many} violations"))),
    }
}

impl Report {
    fn check(&mut self, source: &str, document: &SourceDocument) {
        self.documents += 1;
        let mut found = match document {
            SourceDocument::Api(api) => check_api(api),
            SourceDocument::Asset(asset) => check_asset(asset),
            SourceDocument::Manifest(manifest) => Findings {
                violations: check_manifest(manifest),
                ..Findings::default()
            },
            SourceDocument::Application(application) => Findings {
                notices: application.notices.clone(),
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
            SourceDocument::Resource(_) => return,
            SourceDocument::Unsupported { kind, name } => Findings {
                violations: vec![unsupported(kind, name)],
                ..Findings::default()
            },
        };
        // A notice at the same path would only repeat the reason.
        let reasons = &found.undeployable;
        let is_new = |notice: &Notice| reasons.iter().all(|reason| reason.path != notice.path);
        found.notices.retain(is_new);
        let located = |violation| Violation {
            source: source.to_owned(),
            ..violation
        };
        self.undeployable_documents += usize::from(!found.undeployable.is_empty());
        self.violations
            .extend(found.violations.into_iter().map(located));
        self.undeployable
            .extend(found.undeployable.into_iter().map(located));
        let notices = found.notices.into_iter();
        self.notices
            .extend(notices.map(|notice| (source.to_owned(), notice)));
    }

    fn print(&self) -> Result<(), Failure> {
        for (source, notice) in &self.notices {
            let path = match notice.path.as_str() {
                "" => String::new(),
                path => format!("{path}: "),
            };
            output::note(&format!("{source}: note: {path}{}", notice.message));
        }
        for reason in &self.undeployable {
            let Violation {
                path,
                value,
                expected,
                source,
            } = reason;
            output::note(&format!(
                "{source}: cannot be deployed: {path}: {value}, expected {expected}"
            ));
        }
        for violation in &self.violations {
            output::line(&violation.to_string())?;
        }
        if !self.violations.is_empty() {
            return Ok(());
        }
        let documents = match self.documents {
            1 => "1 document".to_owned(),
            many => format!("{many} documents"),
        };
        output::line(&match self.undeployable_documents {
            0 => format!("{documents}, no problems found"),
            count => format!("{documents}, {count} of which cannot be deployed"),
        })
    }

    fn value(&self) -> Value {
        let violations = |all: &[Violation]| -> Value {
            let all = all.iter().map(|one| {
                json!({
                    "source": one.source,
                    "path": one.path,
                    "value": one.value,
                    "expected": one.expected,
                })
            });
            all.collect()
        };
        let notices = self.notices.iter().map(|(source, one)| {
            json!({
                "source": source,
                "code": one.code,
                "path": one.path,
                "message": one.message,
            })
        });
        json!({
            "documents": self.documents,
            "violations": violations(&self.violations),
            "undeployable": violations(&self.undeployable),
            "notices": notices.collect::<Vec<_>>(),
        })
    }
}

fn check_api(document: &ApiDocument) -> Findings {
    let Checked {
        violations,
        notices,
        ..
    } = tidegate_check::check(&document.canonical, &[]);
    let undeployable = match violations.is_empty() {
        true => undeployable(&document.canonical),
        false => Vec::new(),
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
    let mut kinds = KINDS
        .iter()
        .filter_map(|kind| kind.plain)
        .chain(DECLARED_KINDS);
    match kinds.find(|kind| kind.manifest_kind() == manifest.kind) {
        Some(kind) => kind.read(manifest).err().unwrap_or_default(),
        None => vec![manifest.unsupported()],
    }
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
        }
        Err(violations) => found.violations = violations,
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;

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
