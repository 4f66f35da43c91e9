//! Imports arbitrary text as AsyncAPI, with the text after a line `---` as the file `a`, and updates the result from itself.
//!
//! Nothing may panic or run without bound, and the update changes nothing.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_import::{Options, import, update};

fuzz_target!(|input: &str| {
    let (text, other) = input.split_once("\n---\n").unwrap_or((input, ""));
    let files = std::collections::BTreeMap::from([("a".to_owned(), other.to_owned())]);
    let mut options = Options::default();
    options.definition.with_validation = true;
    if let Ok(imported) = import("main", text.as_bytes(), &options, &files) {
        let mut draft = imported.definition.clone();
        assert!(update(&mut draft, &imported.definition, &options.definition).is_ok());
        assert_eq!(draft, imported.definition);
    }
});
