//! A converted definition is accepted, behaves as its original, and is converted to itself.

use std::{
    collections::BTreeSet,
    io::Write as _,
    path::{Path, PathBuf},
};

use serde_json::Value;
use tidegate_model::{
    Api, DocumentFormat, ExportInfo, SourceDocument, deployed_part::is_management_field,
    differences, document::to_yaml, export,
};

use super::{behaviour::behaviour, generate};
use crate::{
    api::check,
    edition::{Converted, convert_to_v2, parse_source, read_unchecked},
};

pub(super) fn read(manifest: &Value) -> Value {
    let text = to_yaml(manifest);
    // The model's reader writes no safe defaults, as in the definitions that earlier releases have stored.
    let read = tidegate_model::parse_source("case", text.as_bytes())
        .or_else(|_violations| parse_source("case", text.as_bytes()));
    match read.as_deref() {
        Ok([SourceDocument::Api(api)]) => api.canonical.clone(),
        other => panic!("{other:?} in {manifest}"),
    }
}

pub(super) fn convert(canonical: &Value) -> Converted {
    let text = export(canonical, DocumentFormat::Native, &ExportInfo::default());
    convert_to_v2(tidegate_model::parse_value("export", text.as_bytes()).unwrap())
}

/// Returns the conversion of a stored API, or the first difference that it makes.
fn compare(stored: &Value) -> Result<Converted, String> {
    let converted = convert(stored);
    let applied = match read_unchecked(converted.manifest.clone()) {
        Ok(SourceDocument::Api(api)) => api.canonical,
        other => return Err(format!("{other:?}")),
    };
    let (before, after) = (behaviour(stored), behaviour(&applied));
    if before != after {
        let first = before.iter().zip(&after).find(|(old, new)| old != new);
        return Err(format!("the behaviour differs: {first:#?}"));
    }
    let mut names = stored.as_object().unwrap().keys();
    if let Some(name) =
        names.find(|name| is_management_field(name) && stored[*name] != applied[*name])
    {
        return Err(format!("{name} differs"));
    }
    let again = convert(&applied);
    if again.manifest != converted.manifest || !again.left_out.is_empty() {
        let changes = differences(&converted.manifest, &again.manifest);
        return Err(format!(
            "a second export differs: {changes:?} {:?}",
            again.left_out
        ));
    }
    Ok(converted)
}

fn is_valid(stored: &Value) -> bool {
    check(stored, &[]).violations.is_empty() && Api::from_canonical(stored).is_ok()
}

/// Returns whether a part of the stored API cannot work. No spelling of it is valid, so an export keeps and reports it.
fn fails_every_request(violation: &tidegate_model::Violation) -> bool {
    ["no enabled resource", "no endpoint has"]
        .iter()
        .any(|cause| violation.value.contains(cause))
}

/// `CONVERSION_CASES` sets the number of seeds.
#[test]
fn generated_apis_keep_their_behaviour() {
    let cases: usize = std::env::var("CONVERSION_CASES").map_or(30, |text| text.parse().unwrap());
    let (mut connectors, mut failures) = (BTreeSet::new(), Vec::new());
    for seed in 0..cases {
        let stored = read(&generate::api(seed));
        if !is_valid(&stored) {
            continue;
        }
        connectors.insert(stored["endpointGroups"][0]["type"].to_string());
        match compare(&stored) {
            Ok(converted) if converted.rejected.iter().all(fails_every_request) => {}
            Ok(converted) => {
                failures.push(format!("seed {seed}: {:?}\n{stored}", converted.rejected))
            }
            Err(reason) => failures.push(format!("seed {seed}: {reason}\n{stored}")),
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
    assert_eq!(
        connectors.len(),
        7,
        "only these have valid cases: {connectors:?}"
    );
}

#[test]
#[ignore = "compares the APIs in the folder that the variable DEFINITIONS names"]
fn the_apis_of_a_folder_keep_their_behaviour() {
    let folder = std::env::var("DEFINITIONS").expect("DEFINITIONS, the absolute path of a folder");
    let (mut same, mut different) = (0, 0);
    for file in files(Path::new(&folder)) {
        let report =
            |line: &str| writeln!(std::io::stdout(), "{}: {line}", file.display()).unwrap();
        let Ok(documents) = parse_source("", &std::fs::read(&file).unwrap()) else {
            report("skipped: not a definition");
            continue;
        };
        for document in documents {
            match document {
                SourceDocument::Api(api) if is_valid(&api.canonical) => {
                    match compare(&api.canonical) {
                        Ok(converted) => {
                            same += 1;
                            report(&summary(&converted));
                        }
                        Err(reason) => {
                            different += 1;
                            report(&format!("FAILED: {reason}"));
                        }
                    }
                }
                SourceDocument::Api(_) => report("skipped: invalid, or has unresolved templates"),
                _ => report("skipped: not an API"),
            }
        }
    }
    assert!(
        same > 0 && different == 0,
        "{same} same, {different} different"
    );
}

fn summary(converted: &Converted) -> String {
    let left_out = converted
        .left_out
        .iter()
        .map(|one| format!("\n  left out: {}", one.path));
    let rejected = converted
        .rejected
        .iter()
        .map(|one| format!("\n  KEPT BUT REJECTED: {one}"));
    format!("same{}", left_out.chain(rejected).collect::<String>())
}

fn files(path: &Path) -> BTreeSet<PathBuf> {
    match path.read_dir() {
        Ok(entries) => entries
            .flat_map(|entry| files(&entry.unwrap().path()))
            .collect(),
        Err(_not_a_folder) => BTreeSet::from([path.to_owned()]),
    }
}
