//! Every policy folder is complete, and users find its page.

use std::{fs, path::Path};

/// Files a policy folder must have.
const FILES: &[&str] = &["mod.rs", "config.rs", "policy.rs", "README.md", "tests.rs"];

pub(super) fn check(root: &Path) -> anyhow::Result<Vec<String>> {
    let mut violations = Vec::new();
    let listed = fs::read_to_string(root.join("docs/policies/README.md"))?;
    let listed_for_kafka = fs::read_to_string(root.join("docs/kafka-policies.md"))?;
    for folder in crate::policy_folders::list(root)? {
        let is_policy = ["policy.rs", "mod.rs"].iter().any(|file| {
            fs::read_to_string(folder.join(file))
                .is_ok_and(|text| text.contains("impl PolicyKind for"))
        });
        for file in FILES {
            if is_policy && !folder.join(file).exists() {
                violations.push(format!("{}: {file} is missing", folder.display()));
            }
        }
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let page = format!("{}.md)", name.replace('_', "-"));
        let is_listed = listed.contains(&format!("({page}"))
            || listed_for_kafka.contains(&format!("(policies/{page}"));
        if folder.join("README.md").exists() && !is_listed {
            violations.push(format!("docs/policies/README.md: no link to {name}"));
        }
    }
    Ok(violations)
}
