//! Scores arbitrary text, so that the YAML loader, references and ranges run. Nothing may panic.

#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use tidegate_score::{LintOptions, NoFiles, Ruleset};

/// Every value is a finding.
static RULESET: LazyLock<Ruleset> = LazyLock::new(|| {
    let text =
        "rules: {all: {given: $..*, message: '{{value}} {{path}}', then: {function: undefined}}}";
    Ruleset::load("", text, &NoFiles).unwrap()
});

fuzz_target!(|text: &str| {
    RULESET.lint("a.yaml", text, &NoFiles, LintOptions::default());
});
