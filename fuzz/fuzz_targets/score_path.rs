//! Selects with an arbitrary JSONPath. Nothing may panic.

#![no_main]

use libfuzzer_sys::fuzz_target;
use serde_json::json;
use tidegate_score::{LintOptions, NoFiles, Ruleset};

const DOCUMENT: &str =
    "{a: {b: [1, -2.5, 'é😀', null, {a: true}], '200': {$ref: '#/c'}}, c: {a: text}}";

fuzz_target!(|path: &str| {
    let ruleset =
        json!({"rules": {"one": {"given": format!("${path}"), "then": {"function": "undefined"}}}});
    if let Ok(ruleset) = Ruleset::load("", &ruleset.to_string(), &NoFiles) {
        ruleset.lint("", DOCUMENT, &NoFiles, LintOptions::default());
    }
});
