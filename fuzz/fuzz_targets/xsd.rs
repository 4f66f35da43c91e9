//! Compiles arbitrary text as an XML schema and validates an arbitrary document. A line `---` separates the two.
//!
//! Nothing may panic or run without bound.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_xsd::Schema;

fuzz_target!(|input: &str| {
    let (schema, document) = input.split_once("\n---\n").unwrap_or((input, "<a/>"));
    if let Ok(schema) = Schema::compile(schema) {
        let _ = schema.check(document);
    }
});
