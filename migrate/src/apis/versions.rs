//! Decides what moves of a draft and of its deployed version.

use serde_json::Value;
use tidegate_migration_item::{Deployed, Secret};
use tidegate_model::{Notice, NoticeCode, Violation, document::SOURCE_BYTES_MAX};

use super::findings::Findings;

/// A version that can be stored.
pub(super) struct Version {
    pub document: Value,
    /// Why it cannot be deployed.
    blockers: Vec<Violation>,
}

/// A version, or why it cannot be stored.
pub(super) type Checked = Result<Version, Vec<Violation>>;

impl Version {
    /// A protective setting that edges would ignore blocks the deployment too, even outside a guard.
    pub(super) fn new(document: Value, mut blockers: Vec<Violation>, notices: &[Notice]) -> Self {
        let ignored: Vec<_> = notices
            .iter()
            .filter(|notice| notice.code == NoticeCode::NotEnforced)
            .filter(|notice| blockers.iter().all(|blocker| blocker.path != notice.path))
            .collect();
        blockers.extend(ignored.into_iter().map(|notice| {
            Violation::with_reason(
                notice.path.as_str(),
                &notice.message,
                "a protection that edges enforce",
            )
        }));
        Self { document, blockers }
    }
}

/// Checks both versions, and returns what moves of them. Returns `None` if neither can be stored.
pub(super) fn choose(
    draft: Value,
    deployed: Deployed,
    findings: &mut Findings<'_>,
    check: impl Fn(Value, &mut Findings<'_>) -> Checked,
) -> Option<(Value, Deployed)> {
    let check = |document: Value, findings: &mut Findings<'_>| -> Checked {
        check_size(&document)?;
        check(document, findings)
    };
    let (deployed, earlier) = match deployed {
        Deployed::Earlier(earlier) if earlier.0 == draft => (Deployed::Draft, None),
        Deployed::Earlier(earlier) => {
            let checked = check(earlier.0, findings);
            (
                Deployed::Unsupported,
                report("the deployed version", checked, findings),
            )
        }
        other => (other, None),
    };
    let subject = if deployed == Deployed::Draft {
        "it"
    } else {
        "the draft"
    };
    let checked = check(draft, findings);
    match (report(subject, checked, findings), earlier) {
        (Some(draft), Some(earlier)) if earlier.blockers.is_empty() => {
            Some((draft.document, Deployed::Earlier(Secret(earlier.document))))
        }
        (Some(draft), Some(_)) => {
            let message = "only the draft moves, and it has changes that Gravitee does not run: review them before you deploy it";
            findings.differs("undeployed-changes", "", message);
            Some((draft.document, Deployed::Unsupported))
        }
        (Some(draft), None) if deployed != Deployed::Draft => Some((draft.document, deployed)),
        (Some(only), None) | (None, Some(only)) => {
            let deployed = if only.blockers.is_empty() {
                Deployed::Draft
            } else {
                Deployed::Unsupported
            };
            Some((only.document, deployed))
        }
        (None, None) => None,
    }
}

fn check_size(document: &Value) -> Result<(), Vec<Violation>> {
    let size = document.to_string().len();
    if size <= SOURCE_BYTES_MAX {
        return Ok(());
    }
    Err(vec![Violation::with_reason(
        "",
        &format!("{size} bytes"),
        format!("at most {SOURCE_BYTES_MAX} bytes"),
    )])
}

fn report(subject: &str, checked: Checked, findings: &mut Findings<'_>) -> Option<Version> {
    match &checked {
        Ok(version) => findings.violations(
            "undeployable",
            &format!("{subject} cannot run"),
            &version.blockers,
        ),
        Err(violations) => report_invalid(subject, violations, findings),
    }
    checked.ok()
}

/// Reports why a version cannot be stored.
pub(super) fn report_invalid(subject: &str, violations: &[Violation], findings: &mut Findings<'_>) {
    let consequence = format!("{subject} does not move until this is corrected in Gravitee");
    findings.violations("invalid-definition", &consequence, violations);
}
