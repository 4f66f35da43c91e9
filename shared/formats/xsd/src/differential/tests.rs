//! Runs both validators and compares their verdicts.

use std::fs;
use std::path::Path;
use std::process::Command;

use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::{simple_types, structures};
use crate::Schema;

const DEFAULT_CASES: u64 = 100;

/// Documents per schema.
pub(super) const DOCUMENTS: usize = 12;

/// A valid schema with documents that may or may not be valid.
pub(super) struct Case {
    /// The children of `xs:schema`.
    pub(super) declarations: String,
    pub(super) documents: Vec<String>,
}

#[test]
fn simple_types_agree_with_xmllint() {
    compare(simple_types::generate);
}

#[test]
fn content_models_agree_with_xmllint() {
    compare(structures::content_model);
}

#[test]
fn attributes_and_identity_constraints_agree_with_xmllint() {
    compare(structures::attributes_and_keys);
}

fn compare(generate: fn(&mut StdRng) -> Case) {
    let cases = std::env::var("DIFFERENTIAL_CASES").map_or(DEFAULT_CASES, |n| n.parse().unwrap());
    let directory = tempfile::tempdir().unwrap();
    let (mut differences, mut verdicts) = (Vec::new(), Vec::new());
    for seed in 0..cases {
        let Case {
            declarations,
            documents,
        } = generate(&mut StdRng::seed_from_u64(seed));
        let text = format!(
            "<xs:schema xmlns:xs='http://www.w3.org/2001/XMLSchema'>{declarations}</xs:schema>"
        );
        let schema = Schema::compile(&text).expect(&text);
        for (document, is_valid) in
            documents
                .iter()
                .zip(xmllint(directory.path(), &text, &documents))
        {
            let actual = schema.check(document);
            if actual.is_ok() != is_valid {
                differences.push(format!(
                    "seed {seed}: {declarations} {document} ours: {actual:?}"
                ));
            }
            verdicts.push(is_valid);
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    // A generator that gives almost only one verdict tests little.
    let valid = verdicts.iter().filter(|is_valid| **is_valid).count();
    assert!(
        (10..90).contains(&(valid * 100 / verdicts.len())),
        "{valid} of {} are valid",
        verdicts.len()
    );
}

/// Returns for each document whether it is valid.
fn xmllint(directory: &Path, schema: &str, documents: &[String]) -> Vec<bool> {
    fs::write(directory.join("schema.xsd"), schema).unwrap();
    let names: Vec<_> = (0..documents.len())
        .map(|index| format!("{index}.xml"))
        .collect();
    for (name, document) in names.iter().zip(documents) {
        fs::write(directory.join(name), document).unwrap();
    }
    let output = Command::new("xmllint")
        .args(["--nonet", "--noout", "--schema", "schema.xsd"])
        .args(&names)
        .current_dir(directory)
        .output()
        .expect("cannot run xmllint; install it with `make setup`");
    let report = String::from_utf8_lossy(&output.stderr);
    let has = |name: &str, verdict: &str| {
        report
            .lines()
            .any(|line| line == format!("{name} {verdict}"))
    };
    let verdicts = names.iter().map(|name| {
        assert!(
            has(name, "validates") || has(name, "fails to validate"),
            "{schema}\n{report}"
        );
        has(name, "validates")
    });
    verdicts.collect()
}
