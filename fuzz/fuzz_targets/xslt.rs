//! Compiles arbitrary text as a stylesheet and transforms an arbitrary document. A line `---` separates the two.
//!
//! Nothing may panic or run without bound.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_xslt::{Limits, Stylesheet};

fuzz_target!(|input: &str| {
    let (stylesheet, document) = input.split_once("\n---\n").unwrap_or((input, "<a/>"));
    let limits = Limits {
        steps: 50_000,
        bytes: 64 * 1024,
        ..Limits::default()
    };
    // The transformation catches panics of its thread, but libFuzzer's panic hook aborts before that.
    if let Ok(stylesheet) = Stylesheet::compile(stylesheet) {
        let _ = stylesheet.transform(document, &[("p".to_owned(), "1".to_owned())], &limits);
    }
});
