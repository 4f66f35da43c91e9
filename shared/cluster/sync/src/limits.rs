//! Protocol limits. A message that exceeds them closes the stream, so a peer cannot cause unbounded
//! memory use.

/// Maximum node addresses sent to an edge: the size of the largest cluster.
pub const SOURCES_MAX: usize = 32;
/// Target size of one chunk of objects or tree nodes. A larger object is sent on its own.
pub const CHUNK_BYTES: usize = 256 * 1024;
/// Maximum object bytes in one delta, which a node holds in memory. Larger changes use the
/// incremental Merkle diff.
pub const DELTA_BYTES_MAX: u64 = 64 * 1024 * 1024;
/// Largest object.
pub const OBJECT_BYTES_MAX: usize = tidegate_view::OBJECT_BYTES_MAX;
/// Largest message either side decodes: one object and its framing.
pub const MESSAGE_BYTES_MAX: usize = OBJECT_BYTES_MAX + 64 * 1024;
/// Unacknowledged payload a node keeps in flight on one stream.
pub const CREDIT_BYTES: u32 = 1024 * 1024;
/// Maximum view size that an edge accepts, as the sum of its object bytes.
pub const VIEW_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;
/// Maximum objects in one view.
pub const VIEW_OBJECTS_MAX: u64 = 5_000_000;
/// Maximum paths in one `Want`, and likewise objects.
pub const WANT_ITEMS_MAX: usize = 4096;
/// Depth of the tree in nibbles: keys are 32-byte hashes.
pub const PATH_NIBBLES_MAX: usize = 64;
/// Maximum tree nodes in one `Nodes` message; 64 full nodes stay below [`CHUNK_BYTES`].
pub const NODES_PER_MESSAGE: usize = 64;
/// Maximum rejected objects in one `Nack`.
pub const NACK_ITEMS_MAX: usize = 131_072;
/// How many of those carry a name and reason. The rest carry only a hash.
pub const NACK_NAMED_MAX: usize = 1024;
/// Characters kept of any text a peer sends for display.
pub const TEXT_CHARS_MAX: usize = 512;
/// Characters of an edge ID.
pub const EDGE_ID_CHARS_MAX: usize = 128;
/// Entries of a map a peer sends (addresses, alarms).
pub const MAP_ENTRIES_MAX: usize = 32;
/// Servers of one edge.
pub const SERVERS_MAX: usize = 64;
/// Sharding tags one edge may name.
pub const TAGS_MAX: usize = 64;
/// Keysets in one chain.
pub const KEYSET_CHAIN_MAX: usize = 64;
/// Default heartbeat interval.
pub const HEARTBEAT_MS: u32 = 10_000;
/// Acknowledgements an edge sends per second, also the burst.
pub const ACKS_PER_SECOND: u32 = 5;
/// A transfer is aborted after this long without progress.
pub const TRANSFER_STALL_MS: u64 = 60_000;
/// The version of this protocol and of manifests, which is the same in all releases. Edges reject a whole view with a higher
/// one, so a new feature marks single objects instead.
pub const PROTOCOL_VERSION: u32 = 1;

/// Shortens `text` to [`TEXT_CHARS_MAX`] characters.
#[must_use]
pub fn shorten(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}

/// Returns the idle time in milliseconds after which a peer counts as dead: 2.5 heartbeat
/// intervals.
#[must_use]
pub const fn dead_after_ms(beat_ms: u32) -> u64 {
    // `u64::from` is not const yet.
    beat_ms as u64 * 5 / 2
}

/// Maximum size of the position of an API's topics, which a subscription stores: about 1,000 partitions.
pub const POSITION_BYTES_MAX: usize = 16 * 1024;
