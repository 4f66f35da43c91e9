//! Compares findings with recorded results of Spectral, in code, severity, path and range.
//!
//! Usage: `cargo run -p tidegate-score --example oracle -- FOLDER`. In `FOLDER/oracle`:
//!
//! - `spectral-rule-cases.jsonl`: `rule`, `document` and `results` of one built-in rule;
//! - `expected/*.json`: `results` for the files `document` and `ruleset`, which are relative to `FOLDER`;
//! - `spectral-function-cases.jsonl`: `fn`, `options`, `input`, and `results` or `optionsError`;
//! - `jsonpath-nimma-cases.json`: a `document`, and `cases` with `expr` and `matches`.

#![expect(clippy::print_stdout, reason = "the report")]

use std::{collections::BTreeSet, env, fs};

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_score::{Files, LintOptions, Ruleset};

struct Disk;

impl Files for Disk {
    fn read(&self, name: &str) -> Result<String, String> {
        fs::read_to_string(name).map_err(|error| error.to_string())
    }
}

#[derive(Default)]
struct Tally {
    cases: usize,
    agreeing: usize,
}

impl Tally {
    fn compare(&mut self, case: &str, mut expected: Vec<String>, mut found: Vec<String>) {
        expected.sort();
        found.sort();
        self.cases += 1;
        self.agreeing += usize::from(expected == found);
        if expected != found {
            println!("{case}: {} expected, {} found", expected.len(), found.len());
            expected
                .iter()
                .filter(|one| !found.contains(one))
                .for_each(|one| println!("  - {one}"));
            found
                .iter()
                .filter(|one| !expected.contains(one))
                .for_each(|one| println!("  + {one}"));
        }
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

fn joined(path: &Value) -> String {
    Vec::from_iter(items(path).map(text)).join(" ")
}

fn compared_parts(results: &Value) -> Vec<String> {
    let parts = |one: &Value| {
        let place = |end: &str| {
            format!(
                "{}:{}",
                one["range"][end]["line"], one["range"][end]["character"]
            )
        };
        format!(
            "{} {} [{}] {}-{}",
            one["code"],
            one["severity"],
            joined(&one["path"]),
            place("start"),
            place("end")
        )
    };
    items(results).map(parts).collect()
}

fn lint(ruleset: (&str, &str), name: &str, document: &str) -> anyhow::Result<Value> {
    let ruleset = Ruleset::load(ruleset.0, ruleset.1, &Disk)?;
    Ok(json!(ruleset.lint(
        name,
        document,
        &Disk,
        LintOptions::default()
    )))
}

fn lint_rule(rule: &Value, document: &Value) -> anyhow::Result<Value> {
    lint(
        ("ruleset", &json!({"rules": {"rule": rule}}).to_string()),
        "document",
        &document.to_string(),
    )
}

fn lines(file: &str) -> anyhow::Result<Vec<Value>> {
    Ok(fs::read_to_string(file)?
        .lines()
        .map(serde_json::from_str)
        .collect::<Result<_, _>>()?)
}

fn main() -> anyhow::Result<()> {
    env::set_current_dir(env::args().nth(1).context("expected a folder")?)?;
    let mut tally = Tally::default();
    for case in lines("oracle/spectral-rule-cases.jsonl")? {
        let extends =
            ["oas", "asyncapi", "arazzo"].map(|name| json!([format!("spectral:{name}"), "off"]));
        let ruleset = json!({"extends": extends, "rules": {text(&case["rule"]): true}}).to_string();
        let found = lint(("ruleset", &ruleset), "document", &text(&case["document"]))?;
        // Only that rule's results were recorded.
        let found = items(&found)
            .filter(|one| one["code"] == case["rule"])
            .cloned()
            .collect();
        tally.compare(
            &format!("{} {}", case["rule"], case["name"]),
            compared_parts(&case["results"]),
            compared_parts(&found),
        );
    }
    for file in fs::read_dir("oracle/expected")? {
        let case: Value = serde_json::from_str(&fs::read_to_string(file?.path())?)?;
        let (ruleset, document) = (text(&case["ruleset"]), text(&case["document"]));
        let found = lint(
            (&ruleset, &fs::read_to_string(&ruleset)?),
            &document,
            &fs::read_to_string(&document)?,
        )?;
        tally.compare(
            &format!("{document} {ruleset}"),
            compared_parts(&case["results"]),
            compared_parts(&found),
        );
    }
    compare_functions_and_paths(&mut tally)?;
    println!("{} of {} cases agree", tally.agreeing, tally.cases);
    Ok(())
}

fn compare_functions_and_paths(tally: &mut Tally) -> anyhow::Result<()> {
    for case in lines("oracle/spectral-function-cases.jsonl")? {
        let then =
            json!({"field": "x", "function": case["fn"], "functionOptions": case["options"]});
        let document = if case["inputIsUndefined"] == true {
            json!({})
        } else {
            json!({"x": case["input"]})
        };
        let paths = |results: &Value| {
            Vec::from_iter(
                items(results).map(|one| joined(&one["path"]).trim_start_matches('x').to_owned()),
            )
        };
        let rejected = || vec!["invalid options".to_owned()];
        let expected = if case["optionsError"].is_null() {
            paths(&case["results"])
        } else {
            rejected()
        };
        let found = lint_rule(&json!({"given": "$", "then": then}), &document);
        tally.compare(
            &then.to_string(),
            expected,
            found.map_or_else(|_| rejected(), |found| paths(&found)),
        );
    }
    let paths: Value =
        serde_json::from_str(&fs::read_to_string("oracle/jsonpath-nimma-cases.json")?)?;
    for case in items(&paths["cases"]) {
        let rule =
            json!({"given": case["expr"], "resolved": false, "then": {"function": "undefined"}});
        let found = lint_rule(&rule, &paths["document"]).unwrap_or_default();
        let found = items(&found)
            .filter(|one| one["code"] == "rule")
            .map(|one| joined(&one["path"]));
        let expected = BTreeSet::from_iter(items(&case["matches"]).map(joined));
        tally.compare(
            &text(&case["expr"]),
            Vec::from_iter(expected),
            found.collect(),
        );
    }
    Ok(())
}
