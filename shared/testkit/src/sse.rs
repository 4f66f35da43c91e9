//! A client of server-sent events.

use std::{net::SocketAddr, time::Instant};

use anyhow::{Context as _, ensure};

use crate::{TEST_TIMEOUT, http::Connection};

/// The lines up to an empty one.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Event {
    /// Its `id`, or empty.
    pub id: String,
    /// Its `event`, or empty.
    pub kind: String,
    /// Its `data` lines, joined.
    pub data: String,
    /// Its comments, without the colon.
    pub comments: Vec<String>,
}

/// An open stream.
#[derive(Debug)]
pub struct EventStream {
    connection: Connection,
    /// The headers of the response, names in lower case.
    pub headers: Vec<(String, String)>,
    unread: std::vec::IntoIter<Event>,
    partial: Vec<u8>,
}

impl EventStream {
    /// Sends the request and reads the head of the response.
    ///
    /// # Errors
    /// Fails with "status N" unless the status is 200.
    pub fn open(
        address: SocketAddr,
        target: &str,
        headers: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        let mut connection = Connection::open(address)?;
        connection.send_get(
            address,
            target,
            &[headers, &[("Accept", "text/event-stream")]].concat(),
        )?;
        let (status, headers) = connection.head()?;
        ensure!(status == 200, "status {status}");
        Ok(Self {
            connection,
            headers,
            unread: Vec::new().into_iter(),
            partial: Vec::new(),
        })
    }

    /// Returns the next block, which may be a heartbeat; `None` after the last.
    ///
    /// # Errors
    /// Fails if the connection breaks.
    pub fn block(&mut self) -> anyhow::Result<Option<Event>> {
        while self.unread.len() == 0 {
            let Some(chunk) = self.connection.chunk()? else {
                return Ok(None);
            };
            self.partial.extend(chunk);
            let end = self
                .partial
                .windows(2)
                .rposition(|pair| pair == b"\n\n")
                .map_or(0, |at| at + 2);
            let text = String::from_utf8(self.partial.drain(..end).collect())?;
            self.unread = text
                .split_terminator("\n\n")
                .map(parse)
                .collect::<Vec<_>>()
                .into_iter();
        }
        Ok(self.unread.next())
    }

    /// Returns the next event that has a type.
    ///
    /// # Errors
    /// Fails if the stream ends, or has none within [`TEST_TIMEOUT`].
    pub fn event(&mut self) -> anyhow::Result<Event> {
        let start = Instant::now();
        loop {
            let event = self.block()?.context("the server closed the stream")?;
            if !event.kind.is_empty() {
                return Ok(event);
            }
            ensure!(start.elapsed() < TEST_TIMEOUT, "no event has come");
        }
    }

    /// Whether it is open, and has had nothing but heartbeats. Reads what has arrived.
    ///
    /// # Errors
    /// Fails if the connection breaks.
    pub fn is_idle(&mut self) -> anyhow::Result<bool> {
        while self.unread.len() > 0 || self.connection.is_readable()? {
            if !self.block()?.is_some_and(|event| event.kind.is_empty()) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the data of the next `count` events.
    ///
    /// # Errors
    /// As [`EventStream::event`], and if one is not a message.
    pub fn messages(&mut self, count: usize) -> anyhow::Result<Vec<String>> {
        let message = |_| {
            let event = self.event()?;
            ensure!(event.kind == "message", "{event:?}");
            Ok(event.data)
        };
        (0..count).map(message).collect()
    }
}

fn parse(block: &str) -> Event {
    let (mut event, mut data) = (Event::default(), Vec::new());
    for (name, value) in block
        .split(['\r', '\n'])
        .filter_map(|line| line.split_once(':'))
    {
        let value = value.trim_prefix(' ');
        match name {
            "" => event.comments.push(value.to_owned()),
            "id" => value.clone_into(&mut event.id),
            "event" => value.clone_into(&mut event.kind),
            "data" => data.push(value),
            _ => {}
        }
    }
    Event {
        data: data.join("\n"),
        ..event
    }
}
