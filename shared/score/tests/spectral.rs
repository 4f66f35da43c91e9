//! Compares findings with those of the Spectral CLI, on documents with random mistakes.
//!
//! `SPECTRAL` names the program. `SEED` and `MUTANTS` choose other and more documents.

#![expect(clippy::print_stderr, reason = "lists the differences")]

use std::{collections::BTreeMap, env, fs, path::Path, process::Command};

use anyhow::Context as _;
use rand::{Rng as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use serde_json::{Value, json};
use tidegate_score::{Finding, LintOptions, NoFiles, Ruleset};

const RULESET: &str = "extends: [[spectral:oas, all], [spectral:asyncapi, all]]";
const AGREEING_PERCENT_MIN: usize = 95;

fn pointers(value: &Value, pointer: &str, all: &mut Vec<String>) {
    let members = value
        .as_object()
        .into_iter()
        .flatten()
        .map(|(key, child)| (key.replace('/', "~1"), child));
    let items = value
        .as_array()
        .into_iter()
        .flatten()
        .enumerate()
        .map(|(index, child)| (index.to_string(), child));
    for (key, child) in members.chain(items) {
        all.push(format!("{pointer}/{key}"));
        pointers(child, &format!("{pointer}/{key}"), all);
    }
}

/// Removes, renames, repeats or replaces one value.
fn mutate(document: &mut Value, random: &mut StdRng) -> Option<()> {
    let mut all = Vec::new();
    pointers(document, "", &mut all);
    let (parent, key) = all[1..].choose(random)?.rsplit_once('/')?;
    let replacements = [
        json!("text"),
        json!(""),
        json!("a/{b}/"),
        json!(-7),
        json!(1.5),
        json!(true),
        json!([]),
        json!({}),
    ];
    let replacement = replacements.choose(random)?.clone();
    match (
        document.pointer_mut(parent)?,
        key.replace("~1", "/"),
        random.random_range(0..4),
    ) {
        (Value::Object(members), key, 0) => drop(members.shift_remove(&key)),
        (Value::Object(members), key, 1) => {
            let value = members.shift_remove(&key)?;
            members.insert(key + "s", value);
        }
        (Value::Object(members), key, _) => members[&key] = replacement,
        (Value::Array(items), index, 0) => drop(items.remove(index.parse().ok()?)),
        (Value::Array(items), index, 1) => items.push(items[index.parse::<usize>().ok()?].clone()),
        (Value::Array(items), index, _) => items[index.parse::<usize>().ok()?] = replacement,
        _ => {}
    }
    Some(())
}

/// Returns the findings of each file. One on which Spectral crashes is left out.
fn run_spectral(folder: &Path, names: &[String]) -> anyhow::Result<BTreeMap<String, Vec<Finding>>> {
    let mut command = Command::new(env::var("SPECTRAL").context("SPECTRAL")?);
    let output = command
        .current_dir(folder)
        .args(["lint", "--quiet", "--format=json", "--output=results"])
        .args(names)
        .output()?;
    if output.status.code() == Some(2) {
        let mut found = BTreeMap::new();
        for half in names
            .chunks(names.len().div_ceil(2))
            .filter(|_| names.len() > 1)
        {
            found.append(&mut run_spectral(folder, half)?);
        }
        return Ok(found);
    }
    let findings: Vec<Finding> = serde_json::from_slice(&fs::read(folder.join("results"))?)?;
    let of = |name: &String| {
        findings
            .iter()
            .filter(|one| one.source.ends_with(&format!("/{name}")))
            .cloned()
            .collect()
    };
    Ok(names.iter().map(|name| (name.clone(), of(name))).collect())
}

fn compared_parts(findings: &[Finding]) -> Vec<String> {
    let parts = |Finding {
                     code,
                     severity,
                     path,
                     range,
                     ..
                 }: &Finding| {
        let [start, end] =
            [range.start, range.end].map(|place| format!("{}:{}", place.line, place.character));
        format!("{code} {severity:?} {} {start}-{end}", path.join("."))
    };
    let mut all = Vec::from_iter(findings.iter().map(parts));
    all.sort();
    // Where the wording differs, so does the number of distinct messages at one place.
    all.dedup();
    all
}

#[test]
#[ignore = "needs the Spectral CLI; run by make peers"]
fn findings_agree_with_spectral() -> anyhow::Result<()> {
    let number = |name, default| env::var(name).map_or(Ok(default), |text| text.parse());
    let (folder, mut random) = (
        tempfile::tempdir()?,
        StdRng::seed_from_u64(number("SEED", 1)?),
    );
    fs::write(folder.path().join(".spectral.yaml"), RULESET)?;
    let ruleset = Ruleset::load("ruleset", RULESET, &NoFiles)?;
    let oas3 = include_str!("documents/shop.oas3.yaml");
    let seeds = [
        ("oas2", include_str!("documents/shop.oas2.yaml")),
        ("oas30", oas3),
        ("oas31", &oas3.replace("3.0.3", "3.1.0")),
        ("aas2", include_str!("documents/shop.aas2.yaml")),
        ("aas3", include_str!("documents/shop.aas3.yaml")),
    ];
    let (mut compared, mut agreeing) = (0, 0);
    for (kind, seed) in seeds {
        let mut names = Vec::new();
        for index in 0..number("MUTANTS", 100)? {
            let mut document = tidegate_model::document::parse_value("seed", seed.as_bytes())
                .map_err(|error| anyhow::anyhow!("{error:?}"))?;
            mutate(&mut document, &mut random);
            let text = if index % 2 == 0 {
                serde_saphyr::to_string(&document)?
            } else {
                serde_json::to_string_pretty(&document)?
            };
            names.push(format!("{kind}-{index}.yaml"));
            fs::write(folder.path().join(format!("{kind}-{index}.yaml")), text)?;
        }
        for (name, theirs) in run_spectral(folder.path(), &names)? {
            let ours = ruleset.lint(
                &name,
                &fs::read_to_string(folder.path().join(&name))?,
                &NoFiles,
                LintOptions::default(),
            );
            let (expected, found) = (compared_parts(&theirs), compared_parts(&ours));
            (compared, agreeing) = (compared + 1, agreeing + usize::from(expected == found));
            for (sign, findings, other) in [('-', &theirs, &found), ('+', &ours, &expected)] {
                for one in findings
                    .chunks(1)
                    .filter(|one| !other.contains(&compared_parts(one)[0]))
                {
                    eprintln!(
                        "{name} {sign} {}: {}",
                        compared_parts(one)[0],
                        one[0].message
                    );
                }
            }
        }
    }
    eprintln!("{agreeing} of {compared} documents agree");
    assert!(compared > 0 && 100 * agreeing >= AGREEING_PERCENT_MIN * compared);
    Ok(())
}
