//! Requests through the whole edge; see the module.

#![no_main]

use tidegate_edge_testkit::whole_chain;

libfuzzer_sys::fuzz_target!(|data: &[u8]| whole_chain::check(data));
