//! Compiles arbitrary text as a FreeMarker template, and renders what compiles.
//!
//! Nothing may panic or run without bound.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_expression::{Lookup, Scope, Segment, TimeAndRandom, ValueMap};
use tidegate_freemarker::Template;

/// A few variables, a fixed time and fixed randomness.
#[derive(Debug)]
struct FixedScope;

impl TimeAndRandom for FixedScope {
    fn now_ms(&self) -> u64 {
        1_700_000_000_000
    }

    fn nanos(&self) -> u64 {
        1
    }

    fn random(&self) -> u64 {
        0x5DEE_CE66_D1A4_F087
    }
}

impl Scope for FixedScope {
    fn lookup(&self, variable: &str, _path: &[Segment]) -> Lookup {
        match variable {
            "text" => Lookup::found("Grüße, 世界", 0),
            "json" => Lookup::found(r#"{"a":[{"b":1},{"b":2.5}],"c":null}"#, 0),
            "map" => Lookup::found(ValueMap::from_iter([("a", 1), ("b", 2)]), 0),
            _ => Lookup::Undefined,
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self
    }
}

fuzz_target!(|source: &str| {
    let _ = Template::undeployable(source);
    if let Ok(template) = Template::compile(source) {
        let _ = template.render(&FixedScope);
    }
});
