//! Reads arbitrary bytes as the records of a partition, with valid checksums, and rebuilds every
//! batch.
//!
//! Nothing may panic or exceed its size limit, and a rebuilt batch must decode to the same records.

#![no_main]

use bytes::Bytes;
use libfuzzer_sys::fuzz_target;
use tidegate_kafka_codec::records::{Batch, BatchRewriter, Chunk, Record, chunks};

const BYTES_MAX: usize = 1 << 16;

fuzz_target!(|bytes: &[u8]| {
    let mut bytes = bytes.to_vec();
    if bytes.len() > 61 {
        let checksum = crc32c::crc32c(&bytes[21..]).to_be_bytes();
        bytes[17..21].copy_from_slice(&checksum);
    }
    for chunk in chunks(&bytes.into()) {
        let Ok(Chunk::Batch(batch)) = chunk else {
            continue;
        };
        let Some((records, again)) = read(&batch) else {
            continue;
        };
        let Some(Ok(Chunk::Batch(again))) = chunks(&again).next() else {
            panic!("a rebuilt batch does not parse");
        };
        assert_eq!(read(&again).expect("it can be read").0, records);
    }
});

/// Returns the records of a batch, and the batch rebuilt from them; `None` if it cannot be read.
fn read(batch: &Batch) -> Option<(Vec<Record>, Bytes)> {
    let mut records = batch.records(BYTES_MAX).ok()?;
    let (mut all, mut record) = (Vec::new(), Record::default());
    let mut out = Vec::new();
    let mut rewriter = BatchRewriter::new(&mut out, BYTES_MAX);
    while records.read(&mut record).ok()? {
        rewriter.replace(&records, &record).ok()?;
        all.push(record.clone());
    }
    let again = match rewriter.finish(batch).ok()? {
        None => batch.bytes().clone(),
        Some(_) => out.into(),
    };
    Some((all, again))
}
