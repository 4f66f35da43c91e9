//! Licences, sources and banned crates of everything that is built, by the lists in `deny.toml`.
//!
//! `cargo deny check` reads the same file and knows more (advisories above all); this part of it needs no tool.

use anyhow::{Context as _, ensure};

use super::metadata::Metadata;

/// The registry every third-party crate must come from.
const REGISTRY: &str = "registry+https://github.com/rust-lang/crates.io-index";

/// Checks `cargo metadata` with all dependencies against the text of `deny.toml`.
///
/// `built` names the crates that end up in a build; the lock file also has optional ones that do not.
pub(super) fn check(
    metadata: &Metadata,
    built: &[String],
    deny: &str,
) -> anyhow::Result<Vec<String>> {
    let allowed = quoted(deny, "\nallow = [")?;
    let banned = quoted(deny, "\ndeny = [")?;
    // Pairs of a crate and the one licence that is allowed for it alone.
    let exceptions = quoted(deny, "\nexceptions = [").unwrap_or_default();
    ensure!(
        !allowed.is_empty() && !banned.is_empty(),
        "deny.toml has no lists"
    );
    let mut violations = Vec::new();
    for package in &metadata.packages {
        let name = package.name.as_str();
        let Some(source) = package.source.as_deref() else {
            continue;
        };
        if source != REGISTRY {
            violations.push(format!("{name}: comes from {source}"));
        }
        let is_listed = |list: &[String]| list.iter().any(|known| known == name);
        if is_listed(&banned) && is_listed(built) {
            violations.push(format!("{name} is banned by deny.toml"));
        }
        let licence = package.license.as_deref().unwrap_or("none");
        let (pairs, _) = exceptions.as_chunks::<2>();
        let own = pairs.iter().filter(|pair| pair[0] == name);
        let allowed: Vec<_> = allowed
            .iter()
            .chain(own.map(|pair| &pair[1]))
            .cloned()
            .collect();
        if !is_allowed(licence, &allowed) {
            violations.push(format!(
                "{name}: licence {licence} is not on the list of deny.toml"
            ));
        }
    }
    Ok(violations)
}

/// Evaluates an SPDX expression, or the older form with slashes: one alternative must be allowed, all its parts.
fn is_allowed(expression: &str, allowed: &[String]) -> bool {
    let plain = expression.replace(['(', ')'], "").replace('/', " OR ");
    plain.split(" OR ").any(|alternative| {
        alternative
            .split(" AND ")
            .all(|part| allowed.iter().any(|known| known == part.trim()))
    })
}

/// The quoted texts of a list; for `{ name = "x" }` those are the names.
fn quoted(text: &str, start: &str) -> anyhow::Result<Vec<String>> {
    let list = text
        .split(start)
        .nth(1)
        .with_context(|| format!("deny.toml has no {start:?}"))?;
    let list = list.split("\n]").next().unwrap_or_default();
    Ok(list
        .split('"')
        .skip(1)
        .step_by(2)
        .map(str::to_owned)
        .collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const DENY: &str = "\nallow = [\n    \"MIT\",\n    \"Apache-2.0\",\n]\nexceptions = [\n    { name = \"css\", allow = [\"MPL-2.0\"] },\n]\n\ndeny = [\n    { name = \"ring\" },\n]\n";

    fn violations(name: &str, licence: &str, source: &str) -> usize {
        let package = json!({"name": name, "license": licence, "source": source});
        let metadata = json!({"packages": [package]});
        let metadata: Metadata = serde_json::from_value(metadata).unwrap();
        check(&metadata, &[name.to_owned()], DENY).unwrap().len()
    }

    #[test]
    fn one_alternative_with_all_its_parts_must_be_allowed() {
        assert_eq!(violations("a", "MIT OR GPL-3.0", REGISTRY), 0);
        assert_eq!(violations("a", "MIT/GPL-3.0", REGISTRY), 0);
        assert_eq!(violations("a", "(MIT OR X) AND Apache-2.0", REGISTRY), 0);
        assert_eq!(violations("a", "MIT AND GPL-3.0", REGISTRY), 1);
        assert_eq!(violations("a", "GPL-3.0", REGISTRY), 1);
    }

    #[test]
    fn an_exception_holds_for_its_crate_and_licence_only() {
        assert_eq!(violations("css", "MPL-2.0", REGISTRY), 0);
        assert_eq!(violations("css", "MIT AND MPL-2.0", REGISTRY), 0);
        assert_eq!(violations("css", "GPL-3.0", REGISTRY), 1);
        assert_eq!(violations("a", "MPL-2.0", REGISTRY), 1);
    }

    #[test]
    fn rejects_other_sources_and_banned_crates() {
        assert_eq!(violations("a", "MIT", "git+https://example.com/a"), 1);
        assert_eq!(violations("ring", "MIT", REGISTRY), 1);
    }
}
