//! The way from the edges of a relay to the node that the relay follows: who comes, what they report, what they are asked.

use std::{
    collections::HashMap,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tidegate_proto::sync::v1::{
    Ask, EdgeMessage, Reject, RelayedEdge, RelayedHello, RelayedReply, edge_message,
    relayed_edge::Kind, relayed_reply::Kind as Reply,
};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep_until},
};

/// Messages on their way to the node: room for every edge to announce itself, and to report.
const REPORTS_MAX: usize = 4 * super::server::EDGES_MAX;
/// Replies of the node that one stream may leave unread.
const REPLIES_MAX: usize = 16;
/// A relay that follows nobody for so long sends its edges elsewhere: they would take old configuration for the newest.
const ALONE_MAX: Duration = Duration::from_secs(30);

/// What edges have to tell the node, for whoever holds the stream to it.
pub(crate) type Reports = mpsc::Receiver<RelayedEdge>;

/// Whether this relay follows a node itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Link {
    /// It does.
    Up,
    /// It has not since then.
    Down(Instant),
}

/// Connects streams of edges with the stream to the node.
#[derive(Debug)]
pub(crate) struct Uplink {
    link: watch::Sender<Link>,
    reports: mpsc::Sender<RelayedEdge>,
    replies: Mutex<HashMap<u64, mpsc::Sender<Reply>>>,
    last: AtomicU64,
}

impl Uplink {
    pub(super) fn new() -> (Self, Reports) {
        let (reports, receiver) = mpsc::channel(REPORTS_MAX);
        let uplink = Self {
            link: watch::Sender::new(Link::Down(Instant::now())),
            reports,
            replies: Mutex::default(),
            last: AtomicU64::new(0),
        };
        (uplink, receiver)
    }

    /// A stream to a node is open: it has to learn of all edges. What others have not been told is void.
    pub(crate) fn connected(&self, reports: &mut Reports) {
        while reports.try_recv().is_ok() {}
        self.link.send_replace(Link::Up);
    }

    /// That stream is gone.
    pub(crate) fn disconnected(&self) {
        self.link.send_if_modified(|link| {
            let was_up = *link == Link::Up;
            if was_up {
                *link = Link::Down(Instant::now());
            }
            was_up
        });
    }

    /// Hands a reply of the node to the stream that it is about.
    pub(crate) fn reply(&self, reply: RelayedReply) {
        let Some(kind) = reply.kind else { return };
        let mut replies = self.replies();
        let stream = replies.get(&reply.stream);
        // A stream that reads nothing must not miss that its edge has to go: it ends.
        if stream.is_some_and(|stream| stream.try_send(kind).is_err()) {
            replies.remove(&reply.stream);
        }
    }

    fn replies(&self) -> MutexGuard<'_, HashMap<u64, mpsc::Sender<Reply>>> {
        self.replies.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Announces an edge; the first word is whether it may stay.
    pub(super) fn line(&self, hello: RelayedHello) -> Line<'_> {
        let stream = self.last.fetch_add(1, Ordering::Relaxed);
        let (sender, replies) = mpsc::channel(REPLIES_MAX);
        self.replies().insert(stream, sender);
        let line = Line {
            uplink: self,
            stream,
            hello,
            refusals: None,
            replies,
            link: self.link.subscribe(),
        };
        line.announce();
        line
    }
}

/// What a stream has to know.
#[derive(Debug)]
pub(super) enum Word {
    /// The edge may follow through this relay.
    Admitted,
    /// It may not, or not any more.
    Refused(Reject),
    /// Somebody wants to know something of it.
    Ask(Ask),
    /// This relay is cut off from the control plane.
    CutOff,
}

/// The line of one edge; dropping it says that the edge has left.
#[derive(Debug)]
pub(super) struct Line<'a> {
    uplink: &'a Uplink,
    stream: u64,
    hello: RelayedHello,
    /// What the edge said last of objects that it cannot use: another node has to be told.
    refusals: Option<EdgeMessage>,
    replies: mpsc::Receiver<Reply>,
    link: watch::Receiver<Link>,
}

impl Line<'_> {
    /// Passes on what concerns the node of what the edge says.
    pub(super) fn report(&mut self, message: &EdgeMessage) {
        use edge_message::Kind as Said;
        match message.kind {
            Some(Said::Nack(_)) => self.refusals = Some(message.clone()),
            Some(Said::Ack(_) | Said::Refuse(_) | Said::Beat(_) | Said::Answer(_)) => {}
            // The rest is between the edge and this relay.
            _ => return,
        }
        self.send(Kind::Said(Box::new(message.clone())));
    }

    /// Waits for something to do. Nothing is lost if it is not waited for to the end.
    pub(super) async fn next(&mut self) -> Word {
        loop {
            // Not marked as seen: a change since the edge was announced has to be noticed below.
            let link = *self.link.borrow();
            let alone = match link {
                Link::Up => None,
                Link::Down(since) => Some(since + ALONE_MAX),
            };
            tokio::select! {
                reply = self.replies.recv() => match reply {
                    Some(Reply::Admitted(_)) => return Word::Admitted,
                    Some(Reply::Refused(reject)) => return Word::Refused(reject),
                    Some(Reply::Ask(ask)) => return Word::Ask(ask),
                    None => return Word::CutOff,
                },
                changed = self.link.changed() => {
                    if changed.is_err() || !self.announce() {
                        return Word::CutOff;
                    }
                }
                () = sleep_until(alone.unwrap_or_else(Instant::now)), if alone.is_some() => return Word::CutOff,
            }
        }
    }

    /// False if the node takes nothing: an edge that it does not know of could not be revoked.
    fn announce(&self) -> bool {
        let is_told = self.send(Kind::Hello(Box::new(self.hello.clone())));
        if let Some(refusals) = &self.refusals {
            self.send(Kind::Said(Box::new(refusals.clone())));
        }
        is_told
    }

    /// False if there is a node and no room for the message.
    fn send(&self, kind: Kind) -> bool {
        if *self.uplink.link.borrow() != Link::Up {
            return true;
        }
        let report = RelayedEdge {
            stream: self.stream,
            kind: Some(kind),
        };
        self.uplink.reports.try_send(report).is_ok()
    }
}

impl Drop for Line<'_> {
    fn drop(&mut self) {
        self.uplink.replies().remove(&self.stream);
        self.send(Kind::Left(true));
    }
}
