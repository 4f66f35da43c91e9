//! Imports arbitrary XML as WSDL, with the text after a line `---` as every file that it imports and as a SOAP response.
//!
//! Nothing may panic or run without bound, and a compacted document has the same operations.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_import::{Options, import};
use tidegate_wsdl::{Wsdl, compact};

fuzz_target!(|input: &str| {
    let (text, other) = input.split_once("\n---\n").unwrap_or((input, ""));
    let files = std::collections::BTreeMap::from([("a".to_owned(), other.to_owned())]);
    let _ = import("main", text.as_bytes(), &Options::default(), &files);
    let Ok(wsdl) = Wsdl::parse(text) else { return };
    for operation in wsdl.operations.iter().take(4) {
        let _ = wsdl.decode(operation, other);
    }
    if let Ok(compacted) = compact(text) {
        let paths = |wsdl: Wsdl| Vec::from_iter(wsdl.operations.into_iter().map(|one| one.path));
        assert_eq!(Wsdl::parse(&compacted).map(paths), Ok(paths(wsdl)));
    }
});
