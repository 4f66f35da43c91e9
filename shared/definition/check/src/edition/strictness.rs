//! Checks a document by itself, and takes the warnings that `tidegate/v2` does not allow as errors.

use tidegate_model::{
    Api, Asset, Kind, Notice, NoticeCode, NoticeSeverity, SourceDocument, Violation,
    declared_kinds::manifest_violations, document::unsupported, manifests::ineffective_settings,
};

use crate::{api::check, asset::check_asset, limits::VIOLATIONS_MAX, open_access};

/// Lists everything that keeps a document from being stored as `tidegate/v2`, apart from unknown names.
pub(super) fn violations(document: &SourceDocument) -> Vec<Violation> {
    let (violations, notices) = findings(document);
    let mut errors = errors(notices);
    if violations.is_empty()
        && let SourceDocument::Api(api) = document
        && let Ok(api) = Api::from_canonical(&api.canonical)
    {
        errors.extend(open_access::violations_of_v2(&api));
    }
    merge(violations, errors)
}

/// Adds the violations of a later check, except those of fields that have one already.
pub(super) fn merge(mut first: Vec<Violation>, later: Vec<Violation>) -> Vec<Violation> {
    let known = first.len();
    for violation in later.into_iter().take(VIOLATIONS_MAX) {
        if first[..known].iter().all(|one| one.path != violation.path)
            && !first.contains(&violation)
        {
            first.push(violation);
        }
    }
    first
}

pub(super) fn findings(document: &SourceDocument) -> (Vec<Violation>, Vec<Notice>) {
    let only = |violations: Option<Vec<Violation>>| (violations.unwrap_or_default(), Vec::new());
    match document {
        SourceDocument::Api(api) => {
            let checked = check(&api.canonical, &[]);
            let mut notices = [api.notices.clone(), checked.notices].concat();
            // As warnings, these wait until the definition is valid.
            if !checked.violations.is_empty() {
                notices.extend(ineffective_settings(
                    Kind::Api.manifest_kind(),
                    &api.canonical,
                ));
            }
            (checked.violations, notices)
        }
        SourceDocument::Asset(asset) => {
            let (violations, notices) = match Asset::from_canonical(asset.kind, &asset.canonical) {
                Ok(read) => check_asset(&asset.canonical, &read),
                Err(violations) => (
                    violations,
                    ineffective_settings(asset.kind.manifest_kind(), &asset.canonical),
                ),
            };
            (violations, [asset.notices.clone(), notices].concat())
        }
        SourceDocument::Manifest(manifest) => only(manifest_violations(manifest)),
        SourceDocument::Unsupported { kind, name } => only(Some(vec![unsupported(kind, name)])),
        SourceDocument::Application(_)
        | SourceDocument::Resource(_)
        | SourceDocument::Subscription(_)
        | SourceDocument::LeftOut { .. } => only(None),
    }
}

fn errors(notices: Vec<Notice>) -> Vec<Violation> {
    let errors = notices
        .into_iter()
        .filter(|notice| notice.severity != NoticeSeverity::Warning);
    errors.map(error).collect()
}

fn error(notice: Notice) -> Violation {
    // Some warnings say what becomes of the setting, which is not true of a rejected one.
    let (cause, expected) = match notice.code {
        NoticeCode::UnknownField => (
            "an unknown field",
            "a field that `tidegate explain` lists".to_owned(),
        ),
        NoticeCode::Default => (
            "an unknown value",
            "a value that `tidegate explain` lists".to_owned(),
        ),
        NoticeCode::Undeployable if notice.path.starts_with("resources[") => (
            "",
            "a resource with its own `type` and `configuration`".to_owned(),
        ),
        _ => (
            notice.message.as_str(),
            format!("only settings that take effect. {}", notice.remedy),
        ),
    };
    Violation::with_reason(notice.path, cause, expected)
}
