//! Keeps the table of edges in a file, so that an edge which is lost stays listed when its node restarts.

use std::{fs, io, path::Path};

use prost::Message as _;
use tidegate_proto::raft::v1::{ListPeerEdgesReply, PeerEdge};

/// Its name in the data directory.
const NAME: &str = "edges";

/// Returns no edges if the file is missing or damaged: those that run connect again anyway.
pub(super) fn read(data_dir: &Path) -> Vec<PeerEdge> {
    let read = fs::read(data_dir.join(NAME))
        .and_then(|bytes| Ok(ListPeerEdgesReply::decode(bytes.as_slice())?.edges));
    read.unwrap_or_else(|error| {
        if error.kind() != io::ErrorKind::NotFound {
            tracing::warn!(%error, "cannot read the list of edges; disconnected ones are not listed");
        }
        Vec::new()
    })
}

/// Replaces the file, and logs a failure.
pub(super) fn write(data_dir: &Path, edges: Vec<PeerEdge>) {
    let partial = data_dir.join(NAME).with_extension("partial");
    let written = fs::write(&partial, ListPeerEdgesReply { edges }.encode_to_vec());
    if let Err(error) = written.and_then(|()| fs::rename(&partial, data_dir.join(NAME))) {
        tracing::warn!(%error, "cannot write the list of edges");
    }
}
