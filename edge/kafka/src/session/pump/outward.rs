//! Responses on their way to the client.

use std::io::ErrorKind;

use bytes::{Buf as _, Bytes};
use tidegate_kafka_codec::{ApiKey, correlation};
use tidegate_kafka_rewrite::Outward;
use tidegate_policy::KafkaMeasure;
use tokio::time::Instant;

use super::{
    run::{BURST_BYTES, Pump},
    turns::Turn,
};
use crate::{
    frames::{Frames, Outbox},
    room::LONG_BYTES,
    session::Ending,
    streams::{Sink, Source},
};

impl Pump<'_> {
    /// Passes responses on until the client waits for none and will ask for no more. It alone writes to the client.
    pub(super) async fn answer_all(
        &self,
        answers: &mut Frames<Source>,
        client: &mut Sink,
    ) -> Result<(), Ending> {
        let mut outbox = Outbox::default();
        let share = self.server.rooms.answers.share(&self.outside.api.id);
        let mut room = None;
        loop {
            self.take_own(&mut outbox);
            let frame = answers.arrived().map_err(|error| {
                tracing::warn!(%error, "no frame of a Kafka broker");
                Ending::ClusterBroken
            })?;
            let has_more = frame.is_some();
            if let Some(frame) = frame {
                self.pass_on(frame, &mut outbox).await?;
            }
            // The next response may have to wait for its quota, and must not hold back those before it.
            if has_more
                && outbox.remaining() < BURST_BYTES
                && !self.is_throttled(KafkaMeasure::Fetched)
            {
                continue;
            }
            if outbox.has_remaining() {
                self.received(outbox.remaining());
                let sending = outbox.send(client, self.server.limits.frame_time);
                self.aside(sending)
                    .await
                    .map_err(|error| match error.kind() {
                        ErrorKind::TimedOut => Ending::Slow,
                        _ => Ending::Broken,
                    })?;
                // What was held for a long answer has gone on with it.
                room = None;
                continue;
            }
            if has_more || self.stream_response(answers, client).await? {
                continue;
            }
            if answers.arriving() < LONG_BYTES {
                room = None;
            } else if room.is_none() {
                room = self.aside(share.take(answers.announced())).await;
            }
            if self.is_last.get() && self.turns.borrow().is_empty() {
                return Ok(());
            }
            tokio::select! {
                read = answers.read() => {
                    if !read.unwrap_or(false) {
                        let is_refused = self.is_judging.get() && self.turns.borrow().is_empty();
                        if !is_refused {
                            return Err(Ending::ClusterBroken);
                        }
                        // That was the last word of a broker about the client, which has to hear it, too.
                        self.outward.notified().await;
                    }
                }
                () = self.outward.notified() => {}
            }
        }
    }

    /// Takes the answers of the edge that are next.
    fn take_own(&self, outbox: &mut Outbox) {
        let mut turns = self.turns.borrow_mut();
        while let Some(Turn::Here(_)) = turns.front() {
            if let Some(Turn::Here(frame)) = self.next_turn(&mut turns) {
                outbox.push(frame);
            }
        }
    }

    /// Gives a frame of the broker to whom it is for.
    async fn pass_on(&self, frame: Bytes, outbox: &mut Outbox) -> Result<(), Ending> {
        self.listening.set(Some(Instant::now()));
        let turn = self.next_turn(&mut self.turns.borrow_mut());
        let (mut asked, begun, produced) = match turn {
            Some(Turn::Broker {
                asked,
                begun,
                produced,
            }) => (asked, begun, produced),
            Some(Turn::Edge { answer, .. }) => {
                // Whoever asked may have given up: then the connection ends anyway.
                let _ = answer.send(frame);
                return Ok(());
            }
            Some(Turn::Here(_)) | None => return Err(self.broken("an answer to no request")),
        };
        if correlation(&frame) != Ok(asked.correlation) {
            return Err(self.broken("an answer to another request"));
        }
        let took_ms = self.answered(asked.key, begun, frame.len());
        // The pause for the request has begun with it.
        asked.throttle_ms = asked.throttle_ms.saturating_sub(took_ms);
        let has_records = matches!(asked.key, ApiKey::FETCH | ApiKey::SHARE_FETCH);
        if has_records {
            let pause = self.charge_fetched(frame.len()).await?;
            asked.throttle_ms = asked.throttle_ms.max(pause);
        }
        loop {
            let decided = self
                .rewriter
                .borrow_mut()
                .response(&mut asked, frame.clone());
            match decided.map_err(|error| self.broken(&error.to_string()))? {
                Outward::Forward(answer) => {
                    if has_records {
                        self.count_consumed(&asked, &answer);
                    }
                    if let Some(produced) = &produced {
                        self.count_produced(produced, &asked, &frame);
                    }
                    outbox.push(answer);
                    return Ok(());
                }
                Outward::Undecided(steps) => self.aside(self.prepare(&steps)).await,
            }
        }
    }

    /// Notes that the broker has answered a request. Gives the milliseconds that it took.
    pub(super) fn answered(&self, key: ApiKey, begun: Instant, bytes: usize) -> u32 {
        let took = begun.elapsed();
        self.cells.answered(key, took, bytes);
        let took_ms = u32::try_from(took.as_millis()).unwrap_or(u32::MAX);
        tracing::trace!(
            messaging.operation.name = %key,
            took_ms,
            bytes,
            "Kafka request answered"
        );
        took_ms
    }

    pub(super) fn broken(&self, error: &str) -> Ending {
        let api = self.outside.api.id.as_str();
        tracing::warn!(
            error,
            tidegate.api.id = api,
            "a Kafka broker does not keep to the protocol"
        );
        Ending::ClusterBroken
    }
}
