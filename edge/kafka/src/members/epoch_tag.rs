//! Records in a member's epoch which group has issued it.
//!
//! A member of the consumer protocol (KIP-848) keeps its ID when it rejoins in another namespace or cluster, and often
//! gets the same epoch there. After a rollback, its former group would accept it with the positions of the other log.
//! The epoch is the only value that all clients take from the coordinator and repeat in each heartbeat and commit.
//!
//! Members get a tag only for a while: those that were fenced after a move, and after a switch of clusters all of them.

use std::collections::BTreeSet;

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, RequestHead, Value, request, response, response_body};
use tidegate_kafka_rewrite::PendingRequest;

use crate::cluster::Cluster;

/// The bits of a tagged epoch, which must be the same in all releases. No group's own epoch reaches the flag.
const FLAG: i64 = 0x4000_0000;
const DIGEST: i64 = 0x3ffc_0000;
const EPOCH: i64 = 0x0003_ffff;

/// A digest of a cluster and a group, in the upper bits of the epoch that a client sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EpochTag(i64);

impl EpochTag {
    /// Takes the broker's name of the group. Two clusters can have the same servers or the same ID, so both count.
    pub(crate) fn of(cluster: &Cluster, cluster_id: Option<&str>, group: &str) -> Self {
        let servers: BTreeSet<_> = cluster
            .bootstrap_servers()
            .split(',')
            .map(str::trim)
            .collect();
        let bytes = group
            .bytes()
            .chain([0xff])
            .chain(cluster_id.unwrap_or_default().bytes())
            .chain([0xff])
            .chain(servers.into_iter().flat_map(str::bytes));
        // The remainder by a prime differs for any two texts that differ in one byte.
        let digest = bytes.fold(0_i64, |digest, byte| {
            (digest * 256 + i64::from(byte)) % 4093
        });
        Self(digest << DIGEST.trailing_zeros())
    }

    /// Returns a heartbeat's response with this tag; `None` if it has no epoch, or one that leaves no room.
    pub(crate) fn add_to(self, pending: &PendingRequest, frame: &Bytes) -> Option<Bytes> {
        // In version 0 the client needs the member ID of the response.
        if pending.version == 0 {
            return None;
        }
        let mut body = response_body(frame, pending.key, pending.version).ok()?;
        let epoch = body
            .int("MemberEpoch")
            .filter(|epoch| (1..=EPOCH).contains(epoch))?;
        body.set("MemberEpoch", Value::Int(FLAG | self.0 | epoch));
        // librdkafka reads the ID up to a zero byte, which is otherwise the first byte of the epoch.
        body.set("MemberId", Value::Null);
        Some(response(pending.key, pending.version, pending.correlation, &body).content())
    }

    /// Returns the tag of a request, and the request without it; `None` if it has none.
    pub(crate) fn take(head: &RequestHead, frame: &Bytes) -> Option<(Self, RequestHead, Bytes)> {
        let from_field = |field: &str| {
            let mut epoch = head.peek(frame, field).ok()??;
            let tag = Self::take_from(&mut epoch)?;
            let mut body = head.read_body(frame).ok()?;
            body.set(field, epoch);
            Some((tag, body))
        };
        let (tag, body) = match head.key {
            ApiKey::CONSUMER_GROUP_HEARTBEAT => from_field("MemberEpoch")?,
            ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT => {
                from_field("GenerationIdOrMemberEpoch")?
            }
            ApiKey::OFFSET_FETCH => {
                let (mut tag, mut body) = (None, head.read_body(frame).ok()?);
                for group in body.get_mut("Groups")?.as_list_mut()? {
                    tag = Self::take_from(group.as_struct_mut()?.get_mut("MemberEpoch")?).or(tag);
                }
                (tag?, body)
            }
            _ => return None,
        };
        let frame = request(head, &body).content();
        Some((tag, RequestHead::read(&frame).ok()?, frame))
    }

    fn take_from(epoch: &mut Value) -> Option<Self> {
        let tagged = epoch.as_int().filter(|epoch| *epoch > FLAG)?;
        *epoch = Value::Int(tagged & EPOCH);
        Some(Self(tagged & DIGEST))
    }
}
