//! Reads arbitrary text as the cursor of a Kafka subscriber, which clients send as `Last-Event-ID`. Nothing may panic.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_edge_kafka_client::Cursor;

fuzz_target!(|text: &str| {
    let _ = text.parse::<Cursor>();
});
