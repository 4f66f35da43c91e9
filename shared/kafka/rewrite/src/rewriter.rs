//! One connection: requests inward, responses outward.

use std::{borrow::Cow, mem, sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, Direction, FetchHead, Frame, Meaning, ReadError, RequestHead, Struct, Text, Value,
    api_key::Fate, layout, peek_response, refusal, request, response, response_body, schema,
    typed::ResponseError,
};
use tidegate_policy::KafkaResource;

use crate::{
    Asked, Broken, Client, Cluster, Inward, Outward, Reason, configs,
    contents::Contents,
    creation::{self, Creation, hide_configs},
    endpoints::relocate,
    exceptions::ADMIN_CLIENT,
    fetch_size::reduce,
    inward::{Inbound, is_named, text},
    names::Names,
    naming::Naming,
    outward::{Outbound, depends_on_names},
    patience::{REBALANCE, patience},
    records::{Records, Room},
    refusals::merge,
    rights::{Denied, rule},
    sessions::Sessions,
    streamed_fetch::StreamedFetch,
};

/// What stands between one client and the broker it is connected to.
#[derive(Debug)]
pub struct Rewriter {
    names: Names,
    records: Records,
    creation: Creation,
    sessions: Sessions,
    cluster: Arc<dyn Cluster>,
    /// How long the client's group may take to agree.
    rebalance: Duration,
    /// Whether the client's group is one of consumers.
    is_consumer: bool,
    /// See [`Client::learns_topics`].
    learns_topics: bool,
    /// See [`Client::fetch_bytes_max`].
    fetch_bytes_max: Option<i32>,
    /// Of the next request.
    attempt: Attempt,
}

/// A request that cannot be decided on is given back, and comes again once what it lacks was looked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Attempt {
    #[default]
    First,
    /// Its topics were looked up.
    Resolved,
    /// Steps have prepared for the records in it, too.
    Prepared,
}

impl Rewriter {
    /// What policies decided holds for as long as the connection.
    #[must_use]
    pub fn new(client: Client, cluster: Arc<dyn Cluster>) -> Self {
        Self {
            names: Names::new(client.names),
            records: Records {
                publish: client.publish,
                subscribe: client.subscribe,
                producing: client.producing,
            },
            creation: Creation::default(),
            sessions: Sessions::default(),
            cluster,
            rebalance: REBALANCE,
            is_consumer: true,
            learns_topics: client.learns_topics,
            fetch_bytes_max: client.fetch_bytes_max,
            attempt: Attempt::First,
        }
    }

    /// The versions of a kind of request that the client may use; `None` if it may not at all. What the broker offers is to
    /// be cut down to this. What needs a right that the client may not have is there all the same, as with brokers.
    #[must_use]
    pub fn versions(&self, key: ApiKey) -> Option<(i16, i16)> {
        let (first, last) = schema::versions(key)?;
        if matches!(key.fate(), Fate::Internal | Fate::Refused) {
            return None;
        }
        Some(match key {
            // Old clients do not compress if this is not what brokers say, though no broker serves these versions.
            ApiKey::PRODUCE => (0, last),
            // Later ones are for brokers.
            ApiKey::ADD_PARTITIONS_TO_TXN => (first, last.min(3)),
            // Later ones list topics by ids alone, and nobody can say which of them the client may know. Clients ask for versions
            // before it is known whether that matters.
            ApiKey::OFFSET_FETCH => (first, last.min(9)),
            // Later ones may begin transactions that brokers never abort by themselves (KIP-939). No policy can grant or deny that
            // right.
            ApiKey::INIT_PRODUCER_ID => (first, last.min(5)),
            // Members of share groups would get records that no step has seen.
            ApiKey::SHARE_GROUP_HEARTBEAT | ApiKey::SHARE_FETCH if self.records.see_fetched() => {
                return None;
            }
            // Client metrics (KIP-714) contain topic names in a format that is not rewritten.
            ApiKey::GET_TELEMETRY_SUBSCRIPTIONS | ApiKey::PUSH_TELEMETRY if self.names.rename() => {
                return None;
            }
            _ if !self.names.decide() => (first, last),
            // Later ones have patterns, which brokers apply to names of their own.
            ApiKey::LIST_TRANSACTIONS if self.names.rename() => (first, last.min(1)),
            ApiKey::DESCRIBE_ACLS | ApiKey::CREATE_ACLS | ApiKey::DELETE_ACLS
                if self.names.rename() =>
            {
                return None;
            }
            _ => rule(key).map(|_| (first, last))?,
        })
    }

    /// What the client calls the topic with an id; `None` if nobody has seen it yet.
    #[must_use]
    pub fn topic(&self, id: [u8; 16]) -> Option<Text> {
        self.cluster.topic(id).map(|name| self.known_as(name))
    }

    /// What the client calls a topic of the broker. One that it does not know of keeps its name.
    #[must_use]
    pub fn known_as(&self, topic: Text) -> Text {
        let known_as = self.names.outward(KafkaResource::Topic, &topic, None);
        let known_as = known_as.map(Cow::into_owned);
        known_as.map_or(topic, Text::from_string)
    }

    /// Decides on a request of the client.
    pub fn request(&mut self, head: &RequestHead, frame: Bytes) -> Inward {
        let RequestHead { key, version, .. } = *head;
        let is_offered = self
            .versions(key)
            .is_some_and(|(first, last)| (first..=last).contains(&version));
        let decided = if is_offered {
            self.inward(head, frame)
        } else {
            refuse(head, &frame, ResponseError::UnsupportedVersion)
        };
        decided.unwrap_or_else(|error| {
            Inward::Close(match error {
                ReadError::Unknown => Reason::Unknown { key, version },
                error => Reason::Unreadable { key, error },
            })
        })
    }

    fn inward(&mut self, head: &RequestHead, frame: Bytes) -> Result<Inward, ReadError> {
        if is_of_broker(head, &frame)? {
            return refuse(head, &frame, ResponseError::ClusterAuthorizationFailed);
        }
        if let Some(bytes_max) = self.fetch_bytes_max
            && let Some((head, frame)) = reduce(head, &frame, bytes_max)?
        {
            return self.inward(&head, frame);
        }
        let mut asked = self.ask(head, &frame)?;
        let is_admin = head.key == ApiKey::PRODUCE
            && head
                .client_id
                .as_ref()
                .is_some_and(|id| &**id == ADMIN_CLIENT);
        if is_admin {
            let head = RequestHead {
                client_id: Some(Text::from_static_str("admin-client")),
                ..head.clone()
            };
            return self.decide(&head, &frame, asked, true);
        }
        if self.names.decide() {
            if let Some((head, frame)) = creation::spell_out(head, &frame)? {
                asked.version = head.version;
                return self.decide(&head, &frame, asked, true);
            }
            return self.decide(head, &frame, asked, false);
        }
        if self.looks_into(head.key) {
            return self.decide(head, &frame, asked, false);
        }
        Ok(Inward::Forward {
            frame: Frame::unchanged(frame),
            asked,
        })
    }

    /// Whether a kind of request matters where nobody decides on names: steps look at records in it or in its response, need to
    /// know topics from there, or it may be about the cluster as a whole.
    fn looks_into(&self, key: ApiKey) -> bool {
        match key {
            ApiKey::PRODUCE => self.records.see_produced(),
            ApiKey::FETCH => self.records.see_fetched(),
            ApiKey::METADATA => {
                self.learns_topics || self.records.see_produced() || self.records.see_fetched()
            }
            ApiKey::ALTER_CONFIGS | ApiKey::INCREMENTAL_ALTER_CONFIGS => true,
            _ => key.fate() == Fate::Restricted,
        }
    }

    /// For the records in a message of a length.
    fn contents(&self, message_bytes: usize) -> Contents<'_> {
        Contents {
            room: Room::of(message_bytes),
            names: &self.names,
            cluster: &*self.cluster,
            records: &self.records,
        }
    }

    fn ask(&mut self, head: &RequestHead, frame: &Bytes) -> Result<Asked, ReadError> {
        let mut patience = patience(head, frame)?;
        match head.key {
            ApiKey::JOIN_GROUP => self.rebalance = patience,
            ApiKey::SYNC_GROUP => patience = self.rebalance,
            _ => {}
        }
        Ok(Asked {
            key: head.key,
            version: head.version,
            client_version: head.version,
            correlation: head.correlation,
            is_answered: is_answered(head, frame)?,
            patience,
            throttle_ms: 0,
            refused: None,
            naming: None,
            creates: false,
            begins: None,
            is_prepared: false,
        })
    }

    /// Decides on what a request names.
    fn decide(
        &mut self,
        head: &RequestHead,
        frame: &Bytes,
        mut asked: Asked,
        mut is_changed: bool,
    ) -> Result<Inward, ReadError> {
        let RequestHead { key, version, .. } = *head;
        let rule = rule(key).ok_or(ReadError::Unknown)?;
        let mut body = head.read_body(frame)?;
        let naming = Naming::new(key, &body, self.is_consumer);
        self.is_consumer = naming.is_consumer;
        if self.names.decide() {
            match self.sessions.enter(&mut body, &mut asked) {
                Ok(changed) => is_changed |= changed,
                Err(error) => return refuse(head, frame, error),
            }
        }
        let attempt = mem::take(&mut self.attempt);
        let mut inbound = Inbound {
            names: &self.names,
            cluster: &*self.cluster,
            rule,
            naming,
            is_last_try: attempt != Attempt::First,
            unresolved: Vec::new(),
            is_changed,
        };
        let mut refusals = match inbound.settle_request(&mut body, version) {
            Ok(refusals) => refusals,
            Err(error) => return refuse(head, frame, error),
        };
        is_changed = inbound.is_changed;
        if !inbound.unresolved.is_empty() {
            let unresolved = inbound.unresolved;
            self.attempt = Attempt::Resolved;
            return Ok(Inward::Unresolved(unresolved));
        }
        if key == ApiKey::METADATA {
            asked.creates = self.creation.restrict(&mut body, &self.names);
            is_changed |= asked.creates;
        }
        if key == ApiKey::PRODUCE && self.records.see_produced() {
            let mut contents = self.contents(frame.len());
            is_changed |= contents.produce(&mut body, version, &mut refusals);
            if contents.room.is_undecided && attempt != Attempt::Prepared {
                self.attempt = Attempt::Prepared;
                return Ok(Inward::Undecided(self.records.publish.clone()));
            }
        }
        if !refusals.is_empty() {
            if !asked.is_answered {
                return Ok(Inward::Close(Reason::Silent));
            }
            let is_over = rule.denied == Denied::Together || is_pointless(key, &body);
            let answer = match rule.denied {
                Denied::Together => refusals.instead_of_all(key, version, &head.read_body(frame)?),
                Denied::Apart | Denied::Omitted => refusals.alone(key, version),
            };
            let answer = answer.ok_or(ReadError::Unknown)?;
            if is_over {
                return Ok(answered(head, &answer));
            }
            asked.refused = Some(answer.to_bytes());
        }
        asked.naming = Some(naming);
        let frame = if is_changed {
            request(head, &body)
        } else {
            Frame::unchanged(frame.clone())
        };
        Ok(Inward::Forward { frame, asked })
    }

    /// Makes a broker's response one for the client.
    ///
    /// # Errors
    /// It cannot be read: the connection has to end, for nobody knows what is in it.
    pub fn response(&mut self, asked: &mut Asked, frame: Bytes) -> Result<Outward, Broken> {
        let Asked { key, version, .. } = *asked;
        self.outward(asked, frame).map_err(|error| Broken {
            key,
            version,
            error,
        })
    }

    fn outward(&mut self, asked: &mut Asked, frame: Bytes) -> Result<Outward, ReadError> {
        let Asked {
            key,
            version,
            client_version,
            ..
        } = *asked;
        if self.names.decide() {
            self.sessions.learn(asked, &frame)?;
        }
        if !self.changes(asked, &frame)? {
            return Ok(Outward::Forward(Frame::unchanged(frame)));
        }
        let mut body = response_body(&frame, key, version)?;
        relocate(&mut body, &*self.cluster);
        match key {
            ApiKey::DESCRIBE_CONFIGS => configs::hide_addresses(&mut body),
            ApiKey::FETCH if self.records.see_fetched() => {
                let mut contents = self.contents(frame.len());
                contents.fetch(&mut body);
                if contents.room.is_undecided && !mem::replace(&mut asked.is_prepared, true) {
                    return Ok(Outward::Undecided(self.records.subscribe.clone()));
                }
            }
            ApiKey::METADATA if asked.creates => {
                self.creation.learn(&mut body, &self.names, &*self.cluster);
            }
            ApiKey::CREATE_TOPICS => hide_configs(&mut body, &self.names),
            _ => {}
        }
        if let (Some(naming), Some(rule)) = (asked.naming, rule(key)) {
            let mut outbound = Outbound {
                names: &self.names,
                cluster: &*self.cluster,
                rule,
                naming,
            };
            outbound.reveal(&mut body);
        }
        if let Some(refused) = asked.refused() {
            merge(&mut body, refused);
        }
        throttle(&mut body, asked.throttle_ms);
        if client_version != version {
            let layout = layout(Direction::Response, key, client_version);
            body = body.in_version(layout.ok_or(ReadError::Unknown)?);
        }
        let frame = response(key, client_version, asked.correlation, &body);
        Ok(Outward::Forward(frame))
    }

    /// Starts to stream a response of `length` bytes, of which the `beginning` has arrived. Returns `None` if more bytes are
    /// needed first, or if the response cannot be streamed and is for [`Rewriter::response`].
    pub fn stream(
        &mut self,
        asked: &mut Asked,
        beginning: &Bytes,
        length: usize,
    ) -> Option<StreamedFetch> {
        let is_needed_whole = asked.key != ApiKey::FETCH
            || asked.client_version != asked.version
            || asked.refused.is_some()
            || self.records.see_fetched();
        if is_needed_whole {
            return None;
        }
        let (mut head, cursor) = FetchHead::read(beginning, asked.version).ok()?;
        let layout = layout(Direction::Response, asked.key, asked.version)?;
        if self.names.rename() && depends_on_names(layout) {
            // With several names, the new length is known only when the last one is here.
            let name = head.topic.take()?;
            let known_as = self.names.outward(KafkaResource::Topic, &name, None)?;
            head.topic = Some(text(&name, known_as));
        }
        if self.names.decide() {
            self.sessions.learn(asked, beginning).ok()?;
        }
        StreamedFetch::new(head, cursor, length)
    }

    /// Whether a response may need a change.
    fn changes(&self, asked: &Asked, frame: &Bytes) -> Result<bool, ReadError> {
        let Asked { key, version, .. } = *asked;
        let layout = layout(Direction::Response, key, version).ok_or(ReadError::Unknown)?;
        let has_names = asked.naming.is_some()
            && (rule(key).is_none_or(|rule| rule.tells)
                || self.names.rename() && depends_on_names(layout));
        Ok(has_names
            || asked.client_version != version
            || key == ApiKey::FETCH && self.records.see_fetched()
            || asked.throttle_ms > 0
            || asked.refused.is_some()
            || match key {
                // They tell where brokers are only if a leader has changed (KIP-951).
                ApiKey::PRODUCE | ApiKey::FETCH => {
                    peek_response(frame, key, version, "NodeEndpoints")?.is_some()
                }
                ApiKey::DESCRIBE_CONFIGS => true,
                _ => layout.mentions(Meaning::Host),
            })
    }
}

/// Whether a client claims to be a broker: one that fetches as a replica makes others believe that records are copied.
fn is_of_broker(head: &RequestHead, frame: &Bytes) -> Result<bool, ReadError> {
    let replica = match head.key {
        ApiKey::FETCH if head.version >= 15 => head
            .peek(frame, "ReplicaState")?
            .and_then(|state| state.as_struct()?.int("ReplicaId")),
        ApiKey::FETCH | ApiKey::LIST_OFFSETS | ApiKey::OFFSET_FOR_LEADER_EPOCH => head
            .peek(frame, "ReplicaId")?
            .and_then(|replica| replica.as_int()),
        _ => None,
    };
    Ok(replica.is_some_and(|replica| replica >= 0))
}

/// Whether a broker answers a request.
fn is_answered(head: &RequestHead, frame: &Bytes) -> Result<bool, ReadError> {
    Ok(head.key != ApiKey::PRODUCE || head.peek(frame, "Acks")? != Some(Value::Int(0)))
}

/// Whether a broker would have nothing to do with what is left of a request. Some do more than their names say: metadata tells
/// of brokers, and share sessions count requests.
fn is_pointless(key: ApiKey, rest: &Struct) -> bool {
    let does_more = [
        ApiKey::METADATA,
        ApiKey::SHARE_FETCH,
        ApiKey::SHARE_ACKNOWLEDGE,
    ];
    let mut named = rest.iter().filter(|(field, _)| is_named(field));
    !does_more.contains(&key)
        && named.all(|(_, value)| value.as_list().unwrap_or_default().is_empty())
}

/// The answer that refuses all of a request.
fn refuse(head: &RequestHead, frame: &Bytes, error: ResponseError) -> Result<Inward, ReadError> {
    if !is_answered(head, frame)? {
        return Ok(Inward::Close(Reason::Silent));
    }
    let body = head.read_body(frame)?;
    let answer = refusal(head.key, head.version, &body, error.code());
    Ok(answered(head, &answer.ok_or(ReadError::Unknown)?))
}

fn answered(head: &RequestHead, answer: &Struct) -> Inward {
    Inward::Answer(response(head.key, head.version, head.correlation, answer))
}

/// An [`Inward::Answer`] that also asks the client to be quiet for so long (KIP-219).
#[must_use]
pub fn throttled(head: &RequestHead, answer: Frame, milliseconds: u32) -> Frame {
    if milliseconds == 0 {
        return answer;
    }
    let Ok(mut body) = response_body(&answer.content(), head.key, head.version) else {
        return answer;
    };
    throttle(&mut body, milliseconds);
    response(head.key, head.version, head.correlation, &body)
}

/// Asks the client to be quiet for at least so long.
fn throttle(body: &mut Struct, milliseconds: u32) {
    if let Some(Value::Int(asked)) = body.meant_mut(Meaning::Throttle) {
        *asked = (*asked).max(milliseconds.into());
    }
}
