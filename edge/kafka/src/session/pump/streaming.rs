//! Streams long fetch responses to clients while they arrive. Where neither side has TLS, most of a response is spliced from
//! socket to socket and never enters the process.
//!
//! Clients fetch again only when they have a whole response, so buffering it here would slow them down.

use std::{io, mem, time::Duration};

use bytes::Bytes;
use tidegate_kafka_codec::correlation;
use tidegate_kafka_rewrite::StreamedFetch;
use tokio::{
    io::AsyncWriteExt as _,
    net::TcpStream,
    time::{Instant, timeout},
};

use super::{run::Pump, turns::Turn};
use crate::{
    conduit::Conduit,
    frames::{Frames, LENGTH, time_for},
    session::Ending,
    streams::{Sink, Source},
};

/// Shorter responses are not streamed.
const LONG_LEAST: usize = 128 * 1024;
/// More than a first read returns. A response of which so much has arrived could not be streamed before.
const BEGINNING_MOST: usize = 2 * LONG_LEAST;
/// Smallest piece that is worth a call to write or splice.
const PIECE_BYTES: usize = 64 * 1024;

/// The response that is streamed from the broker to the client.
#[derive(Debug)]
struct Transfer<'a, 's> {
    pump: &'a Pump<'s>,
    answers: &'a mut Frames<Source>,
    client: &'a mut Sink,
    /// For splicing, if neither side has TLS.
    conduit: Option<Conduit<'a>>,
    sent: Sent,
}

/// How much of a response the client has received, and how long that took.
#[derive(Debug, Default)]
struct Sent {
    bytes: usize,
    time: Duration,
}

impl Pump<'_> {
    /// Streams the response that is arriving, if possible; returns false if it still has to be read. No other response may be
    /// on its way to the client.
    pub(super) async fn stream_response(
        &self,
        answers: &mut Frames<Source>,
        client: &mut Sink,
    ) -> Result<bool, Ending> {
        let length = answers.announced();
        if length < LONG_LEAST || answers.arriving() > BEGINNING_MOST {
            return Ok(false);
        }
        let beginning = Bytes::copy_from_slice(answers.beginning());
        let Some((mut response, throttle_ms)) = self.start_stream(&beginning, length) else {
            return Ok(false);
        };
        let pause = self.charge_fetched(length).await?;
        let (head, replaced) = response.head(throttle_ms.max(pause));
        answers.replace(replaced, &head);
        let mut transfer = Transfer {
            pump: self,
            conduit: sockets(answers.source(), client)
                .and_then(|_clear| Conduit::open(&self.server.rooms.conduits)),
            answers,
            client,
            sent: Sent::default(),
        };
        // Bytes that may be sent. The last of them may still be to arrive.
        let mut released = LENGTH + head.len();
        loop {
            if let Some(next) = transfer.answers.here_mut().get_mut(released..) {
                let more = response.release(next);
                released += more.map_err(|error| self.broken(&error.to_string()))?;
            }
            if response.is_released() {
                transfer.pass(released).await?;
                break;
            }
            if released < PIECE_BYTES {
                // Small partitions are sent together.
                transfer.read().await?;
            } else {
                transfer.pass(mem::take(&mut released)).await?;
            }
        }
        let waited = transfer.end().await?;
        if let Some(Turn::Broker { asked, begun, .. }) =
            self.next_turn(&mut self.turns.borrow_mut())
        {
            // The time that the client took is not the broker's.
            self.answered(asked.key, begun + waited, length);
        }
        Ok(true)
    }

    /// The next response as a stream, if it can be streamed, and for how many milliseconds its client is throttled already.
    fn start_stream(&self, beginning: &Bytes, length: usize) -> Option<(StreamedFetch, u32)> {
        let mut turns = self.turns.borrow_mut();
        let Some(Turn::Broker { asked, begun, .. }) = turns.front_mut() else {
            return None;
        };
        if self.counted.is_some() || correlation(beginning) != Ok(asked.correlation) {
            return None;
        }
        let mut rewriter = self.rewriter.borrow_mut();
        let response = rewriter.stream(asked, beginning, length)?;
        let took_ms = u32::try_from(begun.elapsed().as_millis()).unwrap_or(u32::MAX);
        Some((response, asked.throttle_ms.saturating_sub(took_ms)))
    }

    /// Waits until some bytes are sent. For all of them together the client has as much time as for any frame.
    async fn send(
        &self,
        sent: &mut Sent,
        bytes: usize,
        sending: impl Future<Output = io::Result<()>>,
    ) -> Result<(), Ending> {
        let begun = Instant::now();
        let time = time_for(self.server.limits.frame_time, sent.bytes).saturating_sub(sent.time);
        let done = self.aside(timeout(time, sending)).await;
        done.map_err(|_elapsed| Ending::Slow)?
            .map_err(|_gone| Ending::Broken)?;
        sent.time += begun.elapsed();
        sent.bytes += bytes;
        self.received(bytes);
        Ok(())
    }
}

impl Transfer<'_, '_> {
    /// Sends the next bytes, including those that are still to arrive.
    async fn pass(&mut self, mut count: usize) -> Result<(), Ending> {
        while count > 0 {
            let here = self.answers.arriving().min(count);
            let missing = count - here;
            let is_spliced = self.conduit.is_some() && missing >= PIECE_BYTES;
            if !is_spliced && here < count.min(PIECE_BYTES) {
                self.read().await?;
                continue;
            }
            if here > 0 {
                self.write(here).await?;
            }
            count = missing;
            if is_spliced {
                count -= self.splice(missing).await?;
            }
        }
        Ok(())
    }

    async fn read(&mut self) -> Result<(), Ending> {
        let read = self.answers.read_on().await;
        read.map_err(|_gone| Ending::ClusterBroken)
    }

    async fn write(&mut self, count: usize) -> Result<(), Ending> {
        let writing = self.client.write_all(&self.answers.here()[..count]);
        self.pump.send(&mut self.sent, count, writing).await?;
        self.answers.skip(count);
        Ok(())
    }

    /// Splices bytes from socket to socket; the buffer has to be empty. Returns how many: fewer only if the system does not
    /// support it.
    async fn splice(&mut self, count: usize) -> Result<usize, Ending> {
        self.answers.shrink();
        let mut left = count;
        while left > 0 {
            let clear = sockets(self.answers.source(), self.client);
            let Some(((broker, client), conduit)) = clear.zip(self.conduit.as_ref()) else {
                break;
            };
            let filled = conduit.fill(broker, left).await;
            let held = match filled {
                Ok(0) => return Err(Ending::ClusterBroken),
                Ok(held) => held,
                Err(_) => {
                    // If the connection is broken, the next read tells.
                    self.conduit = None;
                    break;
                }
            };
            let sending = conduit.empty(client, held);
            self.pump.send(&mut self.sent, held, sending).await?;
            left -= held;
        }
        Ok(count - left)
    }

    /// Returns how long the client took.
    async fn end(mut self) -> Result<Duration, Ending> {
        // TLS buffers the last bytes until they fill a record.
        let flushing = self.client.flush();
        self.pump.send(&mut self.sent, 0, flushing).await?;
        Ok(self.sent.time)
    }
}

/// The sockets of both sides, if neither has TLS.
fn sockets<'a>(broker: &'a Source, client: &'a Sink) -> Option<(&'a TcpStream, &'a TcpStream)> {
    match (broker, client) {
        (Source::Clear(broker), Sink::Clear(client)) => Some((broker.as_ref(), client.as_ref())),
        _ => None,
    }
}
