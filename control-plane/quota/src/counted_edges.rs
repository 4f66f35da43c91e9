//! Tells which edges count in Redis or locally, so that the shared counters lack their requests.

use tidegate_proto::raft::v1::PeerEdge;

/// Whether an edge may be serving requests that the shared counters lack.
#[must_use]
pub fn is_uncounted(edge: &PeerEdge) -> bool {
    (edge.connected || !edge.stopping) && edge.shares_counters == Some(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edge_that_counts_elsewhere_is_uncounted_until_it_stops() {
        for (shares_counters, connected, stopping, expected) in [
            (true, true, false, false),
            (false, true, true, true),
            (false, false, false, true),
            (false, false, true, false),
        ] {
            let edge = PeerEdge {
                shares_counters: Some(shares_counters),
                connected,
                stopping,
                ..PeerEdge::default()
            };
            assert_eq!(is_uncounted(&edge), expected, "{edge:?}");
        }
    }
}
