//! The way in: a client says who it is, and policies decide about it.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_kafka_codec::{Frame, RequestHead, Text};
use tidegate_kafka_rewrite::{self as rewrite, Rewriter};
use tidegate_policy::{KafkaClient, KafkaConnection};
use tokio::time::{Instant, timeout_at};

use super::{
    Ending,
    places::wait_for_place,
    server::{Near, Server},
};
use crate::{
    authentication::{Access, Authentication, Client, Step},
    cluster::{Dial, Identity},
    frames::Outbox,
    outside::Outside,
    peer::Peer,
    routes::KafkaApi,
    steps::Decided,
};

/// Longest frame of a client that is not known yet, as brokers have it.
const UNKNOWN_BYTES_MAX: usize = 512 * 1024;

/// A client that is known and may be served.
#[derive(Debug)]
pub(super) struct Admitted {
    pub(super) client: Client,
    pub(super) connection: Arc<KafkaConnection>,
    pub(super) decided: Decided,
    pub(super) authentication: Authentication,
}

/// A client that has proven who it is, and waits to hear that it may come in.
struct Known {
    client: Box<Client>,
    answer: Option<Frame>,
}

impl Server {
    /// Has a client say who it is, and asks policies about it.
    pub(super) async fn admit(
        &self,
        near: &mut Near,
        peer: Peer,
        outside: &Arc<Outside>,
        broker: &mut Dial<'_>,
    ) -> Result<Admitted, Ending> {
        let mut authentication = Authentication::new(peer, &outside.api.access);
        let known = self
            .meet(near, &mut authentication, outside, broker)
            .await?;
        let connection = Arc::clone(&known.client.connection);
        let decided = self.decide(&outside.api, &connection).await?;
        if let Some(answer) = known.answer {
            self.say(near, answer).await?;
        }
        Ok(Admitted {
            client: *known.client,
            connection,
            decided,
            authentication,
        })
    }

    /// Listens until a client is known. It has the same time for that whatever it says; only where nobody has to say who it is,
    /// it may be silent between requests, as later.
    async fn meet(
        &self,
        near: &mut Near,
        authentication: &mut Authentication,
        outside: &Arc<Outside>,
        broker: &mut Dial<'_>,
    ) -> Result<Known, Ending> {
        let limits = &self.limits;
        let late = |_elapsed| Ending::Silent;
        let mut until = Instant::now() + limits.authentication_timeout;
        loop {
            timeout_at(until, near.begin()).await.map_err(late)??;
            let is_open = self.access(&outside.api).mechanisms().is_empty();
            if is_open {
                until = Instant::now() + limits.authentication_timeout;
            }
            let next = near.next(authentication);
            let frame = timeout_at(until, next).await.map_err(late)??;
            // Now the client waits for others: it is not to blame if they take too long.
            let hearing = self.hear(near, authentication, &frame, outside, broker);
            let heard = timeout_at(until, hearing).await;
            if let Some(known) = heard.map_err(|_elapsed| Ending::Undecided)?? {
                return Ok(known);
            }
            if is_open {
                until = Instant::now() + limits.idle_timeout;
            }
        }
    }

    /// Answers a frame of a client, and gives the client as soon as it is known.
    async fn hear(
        &self,
        near: &mut Near,
        authentication: &mut Authentication,
        frame: &Bytes,
        outside: &Arc<Outside>,
        broker: &mut Dial<'_>,
    ) -> Result<Option<Known>, Ending> {
        let access = self.access(&outside.api);
        let taken = authentication.take(frame, &access, &self.worker, broker);
        match taken.await {
            Step::Versions(head) => {
                let identity = Identity::read(&head, frame);
                let identity = identity.map_err(|_unreadable| Ending::Unreadable)?;
                authentication.introduce(software(&identity));
                let client = self.foresee(authentication, &outside.api, &access).await;
                let answer = versions(outside, broker.node, &head, &identity, client).await?;
                self.say(near, answer).await?;
            }
            Step::Answer(answer) => self.say(near, answer).await?,
            Step::Known { answer, client } => return Ok(Some(Known { client, answer })),
            Step::Refused {
                answer,
                delay,
                reason,
            } => {
                tokio::time::sleep(delay).await;
                if let Some(answer) = answer {
                    self.say(near, answer).await?;
                }
                return Err(reason.into());
            }
        }
        Ok(None)
    }

    /// What steps will decide about a client that does not have to say who it is. It asks only once what it may use. Nothing is
    /// known of others, and of those that will not be served.
    async fn foresee(
        &self,
        authentication: &Authentication,
        api: &KafkaApi,
        access: &Access,
    ) -> rewrite::Client {
        let connection = authentication.foresee(access, &self.worker).await;
        let decided = connection.and_then(|connection| api.steps.bind(&connection).ok());
        decided.map(|decided| decided.client).unwrap_or_default()
    }

    /// Who may connect to an API now.
    pub(super) fn access(&self, api: &KafkaApi) -> Arc<Access> {
        let routes = self.live.load();
        let newest = routes.api(api.id.as_str()).map(|newest| &newest.access);
        Arc::clone(newest.unwrap_or(&api.access))
    }

    async fn decide(
        &self,
        api: &KafkaApi,
        connection: &Arc<KafkaConnection>,
    ) -> Result<Decided, Ending> {
        let id = api.id.as_str();
        let decided = api.steps.bind(connection).map_err(|error| {
            tracing::warn!(%error, tidegate.api.id = id, "policy cannot be applied to a Kafka connection");
            Ending::Policy
        })?;
        if let Some(reason) = &decided.refusal {
            tracing::info!(
                reason,
                tidegate.api.id = id,
                "a policy keeps a Kafka client out"
            );
            return Err(Ending::Policy);
        }
        match wait_for_place(&self.worker.services, id, &decided.rates).await {
            true => Ok(decided),
            false => Err(Ending::Crowded),
        }
    }

    async fn say(&self, near: &mut Near, answer: Frame) -> Result<(), Ending> {
        let mut outbox = Outbox::default();
        outbox.push(answer);
        let sent = outbox.send(&mut near.responses, self.limits.frame_time);
        sent.await.map_err(|_gone| Ending::Broken)
    }
}

impl Near {
    /// Waits until the client says something.
    async fn begin(&mut self) -> Result<(), Ending> {
        while self.requests.arriving() == 0 {
            self.read().await?;
        }
        Ok(())
    }

    async fn read(&mut self) -> Result<(), Ending> {
        let read = self.requests.read().await.map_err(|error| {
            tracing::debug!(%error, "no frame of a Kafka client");
            Ending::from(&error)
        })?;
        if read { Ok(()) } else { Err(Ending::Complete) }
    }

    /// Takes the next frame that says who a client is. Of a request to be served this gives only the head: the rest arrives
    /// when the client is known, under the limits that hold then.
    async fn next(&mut self, authentication: &Authentication) -> Result<Bytes, Ending> {
        loop {
            let beginning = self.requests.beginning();
            let needed = if authentication.needs_all(beginning) {
                self.requests.announced()
            } else {
                let head = &beginning[..beginning.len().min(UNKNOWN_BYTES_MAX)];
                let head = Bytes::copy_from_slice(head);
                if RequestHead::read(&head).is_ok() {
                    return Ok(head);
                }
                beginning.len()
            };
            if needed > UNKNOWN_BYTES_MAX {
                return Err(Ending::Length);
            }
            let arrived = self.requests.arrived();
            if let Some(frame) = arrived.map_err(|error| Ending::from(&error))? {
                return Ok(frame);
            }
            self.read().await?;
        }
    }
}

/// Answers a request for versions. Waits a little for a cluster that nobody has reached yet.
async fn versions(
    outside: &Arc<Outside>,
    node: Option<i32>,
    head: &RequestHead,
    identity: &Identity,
    client: rewrite::Client,
) -> Result<Frame, Ending> {
    let rewriter = Rewriter::new(client, Arc::clone(outside) as Arc<_>);
    let offer = outside.api.cluster.offer(node).await;
    let offer = offer.ok_or(Ending::Cluster)?;
    let allowed = |key| rewriter.versions(key);
    let is_delegated = outside.api.access.is_delegated();
    let answer = offer.answer(head, identity, allowed, node, is_delegated);
    answer.map_err(|_unreadable| Ending::Unreadable)
}

fn software(identity: &Identity) -> KafkaClient {
    let text = |text: &Option<Text>| text.as_ref().map(|text| text.as_str().into());
    KafkaClient {
        id: None,
        software_name: text(&identity.software_name),
        software_version: text(&identity.software_version),
    }
}
