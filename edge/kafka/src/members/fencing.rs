//! Decides whether a member's positions belong to the logs that its connection leads to.

use std::{collections::BTreeSet, io};

use tidegate_edge_kafka_client::login::RoundTrip;
use tidegate_kafka_codec::{ApiKey, typed::ResponseError};
use tidegate_kafka_rewrite::{Renaming, Stamp};

use super::{
    coordinator::{Coordinator, Description},
    request::{MemberRequest, Stage},
};
use crate::advertised_brokers::AdvertisedBrokers;

/// The most members that a connection remembers. It describes the others again.
const MEMBERS_MAX: usize = 64;

/// The members that one connection has checked, the least recently seen first.
#[derive(Debug, Default)]
pub(crate) struct Members(Vec<Member>);

#[derive(Debug)]
struct Member {
    group: Box<str>,
    /// Empty until the coordinator has chosen it.
    id: Box<str>,
    /// The type of a request that shows its protocol, or else of a commit.
    key: ApiKey,
    state: State,
    /// The stamp of its latest subscription, which a heartbeat need not repeat.
    stamp: Option<Stamp>,
}

#[derive(Debug, PartialEq, Eq)]
enum State {
    Current,
    /// It joined without renaming. It is current while it names only these topics.
    Unstamped(BTreeSet<String>),
    /// The edge cannot judge it, and leaves that to the coordinator.
    Unknown,
    /// See [`Description::Absent`]. Its previous connection may have removed it.
    Absent,
    Moved,
}

/// Where a client's next connection leads.
#[derive(Debug)]
pub(crate) enum Destination {
    SameCluster(Renaming),
    OtherCluster,
}

/// What happens to a member's request.
#[derive(Debug)]
pub(crate) enum Verdict {
    Forward(Option<Stamp>),
    /// The member has to rejoin.
    Fence,
    Retry(ResponseError),
    /// The connection has to close before a fenced member rejoins. A classic assignment has no topic IDs, so librdkafka
    /// can go on fetching the old log by its ID. It refreshes its metadata when it loses one connection and has another.
    Disconnect,
}

impl Members {
    /// Judges a request, and removes a member whose topics have moved from its group. `is_foreign` says that its epoch
    /// had the tag of another group or cluster.
    pub(crate) async fn check(
        &mut self,
        request: &MemberRequest<'_>,
        is_foreign: bool,
        renaming: &Renaming,
        advertised: &AdvertisedBrokers,
        coordinator: &mut Coordinator<'_, impl RoundTrip>,
    ) -> io::Result<Verdict> {
        let Some(group) = renaming.broker_group(&request.group) else {
            // The rewriter denies it.
            return Ok(Verdict::Forward(None));
        };
        let key = request.head.key;
        let mut member = match request.stage {
            Stage::Joining if key == ApiKey::JOIN_GROUP && self.has_moved(&request.group) => {
                return Ok(Verdict::Disconnect);
            }
            Stage::Joining => return Ok(self.join(request, renaming)),
            // The removal may have left the group empty, and an empty group accepts any such commit.
            Stage::Outside if self.has_moved(&request.group) => return Ok(Verdict::Fence),
            Stage::Outside => return Ok(Verdict::Forward(None)),
            // A commit can be late, and its member may have rejoined since.
            Stage::Joined if is_foreign && !request.is_group_heartbeat() => {
                return Ok(Verdict::Fence);
            }
            Stage::Joined if is_foreign => Member::new(request, State::Moved),
            Stage::Joined => match self.take(request) {
                Some(member) => member,
                // An ID does not show which cluster has issued it.
                None if request.has_id_of(renaming) && !advertised.may_follow_switch() => {
                    Member::new(request, State::Current)
                }
                None => match coordinator.describe(key, &group, &request.member).await? {
                    Description::Unavailable(error) => return Ok(Verdict::Retry(error)),
                    // A member that is completing its first join is not listed yet, and a producer never rejoins.
                    Description::Absent
                        if advertised.follows_move()
                            && !matches!(key, ApiKey::JOIN_GROUP | ApiKey::TXN_OFFSET_COMMIT) =>
                    {
                        Member::new(request, State::Absent)
                    }
                    description => Member::described(request, renaming, description),
                },
            },
        };
        let verdict = member.judge(request, renaming);
        if member.state == State::Moved {
            coordinator.remove(key, &group, &request.member).await?;
            // A producer's connection does not see the member rejoin.
            if key == ApiKey::TXN_OFFSET_COMMIT {
                return Ok(verdict);
            }
        }
        self.remember(member);
        Ok(verdict)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes the members whose group or topics are others at `destination`, before their connection closes. Such a
    /// member can read the new log before its next heartbeat, and would keep that position after a rollback.
    pub(crate) async fn remove_moved(
        self,
        old: &Renaming,
        destination: &Destination,
        coordinator: &mut Coordinator<'_, impl RoundTrip>,
    ) -> io::Result<()> {
        // A producer only commits for a member, which has a connection of its own.
        let is_own =
            |member: &&Member| member.key != ApiKey::TXN_OFFSET_COMMIT && !member.id.is_empty();
        for member in self.0.iter().filter(is_own) {
            let Some(group) = old.broker_group(&member.group) else {
                continue;
            };
            if let Destination::SameCluster(new) = destination
                && new
                    .broker_group(&member.group)
                    .is_none_or(|new_group| new_group == group)
            {
                let stays = new.rules() == old.rules()
                    || match coordinator.describe(member.key, &group, &member.id).await? {
                        Description::Consumer { topics, .. } => topics.is_some_and(|topics| {
                            new.stamp(&topics).topics == old.stamp(&topics).topics
                        }),
                        Description::Absent | Description::Unavailable(_) => true,
                        Description::Withheld => false,
                    };
                if stays {
                    continue;
                }
            }
            coordinator.remove(member.key, &group, &member.id).await?;
        }
        Ok(())
    }

    fn join(&mut self, request: &MemberRequest<'_>, renaming: &Renaming) -> Verdict {
        self.0.retain(|member| {
            *member.group != *request.group
                || (!matches!(member.state, State::Moved | State::Absent)
                    && *member.id != *request.member)
        });
        let mut member = Member::new(request, State::Current);
        let verdict = member.judge(request, renaming);
        // A static member inherits the stamp and the assignment of its predecessor.
        if !request.is_static() {
            self.remember(member);
        }
        verdict
    }

    fn has_moved(&self, group: &str) -> bool {
        self.0.iter().any(|member| {
            &*member.group == group && matches!(member.state, State::Moved | State::Absent)
        })
    }

    fn take(&mut self, request: &MemberRequest<'_>) -> Option<Member> {
        let find = |id: &str| {
            self.0
                .iter()
                .rposition(|member| &*member.id == id && *member.group == *request.group)
        };
        let continues_join = request.subscribes() || request.head.key == ApiKey::SYNC_GROUP;
        let index = find(&request.member).or_else(|| find("").filter(|_| continues_join))?;
        let mut member = self.0.remove(index);
        if member.id.is_empty() {
            member.id = request.member.as_str().into();
        }
        if request.subscribes() {
            member.key = request.head.key;
        }
        Some(member)
    }

    fn remember(&mut self, member: Member) {
        if self.0.len() >= MEMBERS_MAX {
            self.0.remove(0);
        }
        self.0.push(member);
    }
}

impl Member {
    fn new(request: &MemberRequest<'_>, state: State) -> Self {
        Self {
            group: request.group.as_str().into(),
            id: request.member.as_str().into(),
            key: request.head.key,
            state,
            stamp: None,
        }
    }

    /// A member that may have moved counts as moved: a rejoin repeats records, but skips none.
    fn described(
        request: &MemberRequest<'_>,
        renaming: &Renaming,
        description: Description,
    ) -> Self {
        let (old, topics) = match description {
            Description::Consumer { stamp, topics } => (stamp, topics),
            // A producer or a static member would be rejected after every rejoin.
            Description::Withheld
                if !matches!(
                    request.head.key,
                    ApiKey::TXN_OFFSET_COMMIT | ApiKey::SYNC_GROUP
                ) =>
            {
                (Stamp::find(&request.member).map(|(_, stamp)| stamp), None)
            }
            _ => return Self::new(request, State::Unknown),
        };
        let stamp = topics.as_ref().map(|topics| renaming.stamp(topics));
        let is_visible = |topic: &String| renaming.client_topic(topic).is_some();
        let state = match (old, topics) {
            (Some(old), _) if old.rules == renaming.rules() => State::Current,
            (Some(old), _) if stamp.is_some_and(|new| new.topics == old.topics) => State::Current,
            (None, _) if !renaming.renames() => State::Current,
            (None, Some(topics))
                if topics.iter().all(is_visible) && !are_swapped(&topics, renaming) =>
            {
                State::Unstamped(topics)
            }
            _ => State::Moved,
        };
        Self {
            stamp,
            ..Self::new(request, state)
        }
    }

    fn judge(&mut self, request: &MemberRequest<'_>, renaming: &Renaming) -> Verdict {
        let is_stamped = renaming.renames() && request.subscribes();
        let needs_topics = is_stamped || matches!(self.state, State::Unstamped(_));
        let topics = needs_topics.then(|| request.topics(renaming)).flatten();
        let has_moved = match &self.state {
            State::Current => false,
            State::Unstamped(known) => topics
                .as_ref()
                .is_some_and(|topics| !topics.is_subset(known)),
            // In a new cluster or namespace the broker would respond `GROUP_ID_NOT_FOUND`, which ends the consumer.
            State::Absent | State::Unknown => request.is_group_heartbeat(),
            State::Moved => true,
        };
        if has_moved {
            self.state = State::Moved;
            return Verdict::Fence;
        }
        if let Some(topics) = topics.filter(|_| is_stamped) {
            (self.state, self.stamp) = (State::Current, Some(renaming.stamp(&topics)));
        }
        Verdict::Forward(self.stamp.filter(|_| is_stamped))
    }
}

/// Whether a topic has swapped names with another, which the names in a request cannot show.
fn are_swapped(topics: &BTreeSet<String>, renaming: &Renaming) -> bool {
    topics.iter().any(|topic| {
        let other = renaming.broker_topic(topic).filter(|other| other != topic);
        other.is_some() && other == renaming.client_topic(topic)
    })
}
