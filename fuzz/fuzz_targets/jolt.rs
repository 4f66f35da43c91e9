//! Compiles an arbitrary JOLT specification and transforms an arbitrary document, given as a JSON array of the two.
//!
//! Nothing may panic or run without bound, and the result must be deterministic.

#![no_main]

use libfuzzer_sys::fuzz_target;
use serde_json::Value;
use tidegate_jolt::Transformation;

/// Far below the default, so that an input takes milliseconds.
const WORK_MAX: u64 = 1024 * 1024;

fuzz_target!(|input: &[u8]| {
    if let Ok([specification, document]) = serde_json::from_slice::<[Value; 2]>(input)
        && let Ok(transformation) = Transformation::compile(&specification)
    {
        let apply = || transformation.apply_within(WORK_MAX, document.clone()).ok();
        assert_eq!(apply(), apply());
    }
});
