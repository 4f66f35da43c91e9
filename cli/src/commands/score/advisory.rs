//! The findings that fail only with `--strict`. Release 0.2.0 does not report them, and exit codes are stable.

use serde_json::Value;
use tidegate_model::api::ApiKind;
use tidegate_score::{Finding, NoFiles, Ruleset};

/// Returns the advisory findings among those of a Gravitee export.
pub(super) fn of_export(export: &Value, findings: &[Finding]) -> Vec<Finding> {
    let builtin = Ruleset::load("", "extends: tidegate:definition", &NoFiles);
    let is_advisory = |finding: &&Finding| match is_ai(export) {
        true => builtin
            .as_ref()
            .is_ok_and(|rules| rules.has_rule(&finding.code)),
        false => {
            finding.code == "no-clear-text-secret" && !is_failing_secret(export, &finding.path)
        }
    };
    findings.iter().filter(is_advisory).cloned().collect()
}

pub(super) fn is_ai(export: &Value) -> bool {
    export["api"]["type"]
        .as_str()
        .and_then(ApiKind::parse)
        .is_some_and(ApiKind::is_ai)
}

/// These names are frozen: they decide on the exit code, not on what is a secret.
fn is_failing_secret(export: &Value, path: &[String]) -> bool {
    let Some((field, parent)) = path.split_last() else {
        return true;
    };
    if field != "value" {
        return [
            "password",
            "keyPassword",
            "clientSecret",
            "secretKey",
            "secretAccessKey",
        ]
        .contains(&field.as_str());
    }
    let [name, key] = ["name", "key"].map(|label| {
        let label = export.pointer(&format!("/{}/{label}", parent.join("/")));
        label
            .and_then(Value::as_str)
            .unwrap_or_default()
            .to_ascii_lowercase()
    });
    name.trim_start_matches("proxy-") == "authorization"
        || key.contains("password")
        || key.contains("secret")
        || key.ends_with("token")
}
