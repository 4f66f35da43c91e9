//! Arbitrary bytes as join credentials or as a backup to restore: nothing panics, and nothing
//! tampered with is accepted.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_backup::{SignedIndex, records};
use tidegate_identity::{Certificate, JoinBundle, PeerKind, Request};

fuzz_target!(|data: &[u8]| {
    let _ = Request::read(data);
    let _ = Certificate::read(&data.into());
    if let Ok(text) = std::str::from_utf8(data) {
        for kind in [PeerKind::Edge, PeerKind::Node] {
            let _ = JoinBundle::parse(text, kind);
        }
    }
    // Every record lies within its chunk.
    for record in records(data).take(data.len() + 1).flatten() {
        assert!(record.key.len() + record.value.len() <= data.len());
    }
    let (signature, index) = data.split_at(data.len().min(64));
    let index = SignedIndex {
        index: index.to_vec().into(),
        signature: signature.to_vec(),
        key_id: "online".into(),
    };
    assert!(index.verify(None).is_err());
});
