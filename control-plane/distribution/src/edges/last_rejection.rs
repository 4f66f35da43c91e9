//! Maintains the last rejection shown for an edge: set with the time of its first report, and
//! cleared when its cause is gone.

use tidegate_proto::raft::v1::PeerEdge;
use tidegate_sync::node::Report;

use super::object_status::listed_rejections;

/// Applies a report. The edge's `nacks` and `unusable_revision` must already reflect it.
pub(super) fn update(edge: &mut PeerEdge, report: &Report, now_ms: u64) {
    match report {
        Report::Alive { .. } => {}
        Report::Rejected {
            position,
            code,
            detail,
        } => {
            let revision = position.map_or(0, |position| position.revision);
            set(edge, format!("{code}: {detail}"), revision, now_ms);
        }
        // The rejection of a whole version takes precedence over rejected objects in an older one.
        Report::Active(_) | Report::Nacked { .. } if edge.unusable_revision != 0 => {}
        Report::Active(_) | Report::Nacked { .. } => {
            let first = listed_rejections(edge).next();
            match first {
                Some(first) => {
                    let text = format!(
                        "{}: {} {}: {}",
                        first.code, first.kind, first.id, first.message
                    );
                    set(edge, text, first.revision, now_ms);
                }
                None => clear(edge),
            }
        }
    }
}

pub(super) fn set(edge: &mut PeerEdge, text: String, revision: u64, now_ms: u64) {
    // An edge repeats its rejections with every version.
    if edge.last_refusal != text {
        edge.last_refusal = text;
        edge.last_refusal_ms = now_ms;
    }
    edge.last_refusal_revision = revision;
}

pub(super) fn clear(edge: &mut PeerEdge) {
    set(edge, String::new(), 0, 0);
}
