//! Arbitrary bytes from another control-plane node: consensus messages, Raft snapshot chunks and
//! forwarded writes. Nothing panics, and decoded messages survive re-encoding.

#![no_main]

use std::sync::LazyLock;

use bytes::Bytes;
use libfuzzer_sys::fuzz_target;
use prost::Message as _;
use tidegate_consensus::reencode_messages;
use tidegate_proto::raft::v1::{Envelope, ForwardRequest};
use tidegate_state::Txn;
use tidegate_storage::{LogLimits, MemoryDisk, SnapshotChunk, SnapshotStore};

/// Largest snapshot of a run, in bytes.
const SNAPSHOT_BYTES_MAX: u64 = 1 << 20;

static SNAPSHOTS: LazyLock<SnapshotStore> = LazyLock::new(|| {
    let opened = MemoryDisk::new().open(LogLimits::default());
    opened.expect("an empty disk opens").0.snapshots
});

fuzz_target!(|data: &[u8]| {
    message(data);
    if let Ok(envelope) = Envelope::decode(data) {
        message(&envelope.payload);
    }
    if let Ok(request) = ForwardRequest::decode(data) {
        for txn in &request.txns {
            let _ = Txn::decode(txn);
        }
    }
    snapshot(data);
});

fn message(bytes: &[u8]) {
    for written in reencode_messages(bytes) {
        let again = reencode_messages(&written);
        assert!(again.contains(&written), "it is read as something else");
    }
}

/// Chunks that follow each other, each after its length. Their hashes are right, so that what is in them is read.
fn snapshot(data: &[u8]) {
    let mut incoming = SNAPSHOTS
        .receive(SNAPSHOT_BYTES_MAX)
        .expect("there is room");
    let mut rest = data;
    while let Some((length, behind)) = rest.split_first_chunk::<2>() {
        let length = usize::from(u16::from_be_bytes(*length)).min(behind.len());
        let (content, behind) = behind.split_at(length);
        let chunk = SnapshotChunk {
            data: Bytes::copy_from_slice(content),
            hash: *blake3::hash(content).as_bytes(),
        };
        if incoming.push(&chunk).is_err() {
            return;
        }
        rest = behind;
    }
    if let Ok(snapshot) = incoming.finish() {
        let _ = SNAPSHOTS.install(snapshot);
    }
}
