//! `watch`: changes as they are committed.

use tidegate_proto::admin::v1::{
    WatchEvent, WatchRequest, watch_event::Operation, watch_service_client::WatchServiceClient,
};

use super::kinds;
use crate::{
    args::{Format, Global},
    connection,
    failure::Failure,
    output, render,
};

/// Follows changes until interrupted, resuming after a lost connection.
pub(super) async fn run(global: &Global, kind: Option<&str>, after: u64) -> Result<(), Failure> {
    let kind = kind.map(name_of).unwrap_or_default();
    let mut position = Position::after(after);
    let mut connected_before = false;
    loop {
        match follow(global, &kind, &mut position, &mut connected_before).await {
            Ok(Followed::Interrupted) => {}
            Ok(Followed::Unread) => return Ok(()),
            Err(failure) if connected_before && failure.is_transient() => {}
            Err(failure) => return Err(failure),
        }
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    }
}

/// The server's name of a kind that people may call by another one. More kinds change than there are commands for, and
/// the server knows them all.
fn name_of(kind: &str) -> String {
    kinds::find(kind)
        .map_or(kind, |known| known.name)
        .to_owned()
}

/// How far the events were printed. The events of one write share a revision, and a stream may break between them.
#[derive(Debug, Default)]
struct Position {
    /// All events up to this revision were printed.
    complete: u64,
    /// Events of the next revision that were printed.
    printed: usize,
    /// Events of the next revision that the current stream has sent.
    received: usize,
}

impl Position {
    fn after(complete: u64) -> Self {
        Self {
            complete,
            ..Self::default()
        }
    }

    /// Begins a stream, and returns the revision after which it starts.
    fn resume(&mut self) -> u64 {
        self.received = 0;
        self.complete
    }

    /// Records a message of the stream; true if it is an event that was not printed yet.
    fn advance(&mut self, event: &WatchEvent) -> bool {
        let is_bookmark = event.operation() == Operation::Bookmark;
        let complete = event.revision.saturating_sub(u64::from(!is_bookmark));
        if complete > self.complete {
            *self = Self::after(complete);
        }
        self.received += usize::from(!is_bookmark);
        let is_new = self.received > self.printed;
        self.printed = self.printed.max(self.received);
        is_new
    }
}

/// Why following ended without a failure.
enum Followed {
    /// The stream ended; it is resumed.
    Interrupted,
    /// Nobody reads the output any more.
    Unread,
}

async fn follow(
    global: &Global,
    kind: &str,
    position: &mut Position,
    connected_before: &mut bool,
) -> Result<Followed, Failure> {
    let mut client = WatchServiceClient::new(connection::connect_unbounded(global).await?);
    let request = WatchRequest {
        environment: global.environment.clone(),
        kind: kind.to_owned(),
        after_revision: position.resume(),
    };
    let mut events = client.watch(request).await?.into_inner();
    while let Some(event) = events.message().await? {
        *connected_before = true;
        if position.advance(&event) && !print(global.output, &event)? {
            return Ok(Followed::Unread);
        }
    }
    Ok(Followed::Interrupted)
}

/// False when nobody reads any more.
fn print(format: Format, event: &WatchEvent) -> Result<bool, Failure> {
    let value = render::watch_event(event);
    match format {
        // One event per line, so that a program can read them as they come.
        Format::Json => output::event(&value.to_string()),
        Format::Yaml => output::one(format, &value).and_then(|()| output::event("---")),
        Format::Table | Format::Wide => output::event(&format!(
            "{} {:<6} {:<13} {} ({}) by {}",
            value["time"].as_str().unwrap_or("-"),
            value["operation"].as_str().unwrap_or("-"),
            event.kind,
            event.name,
            event.id,
            event.actor,
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_that_breaks_within_a_write_skips_and_repeats_nothing() {
        let message = |operation: Operation, revision| WatchEvent {
            operation: operation.into(),
            revision,
            ..WatchEvent::default()
        };
        let mut position = Position::after(0);
        assert!(position.advance(&message(Operation::Put, 9)));
        assert_eq!(position.resume(), 8);
        let printed =
            [9, 9, 12].map(|revision| position.advance(&message(Operation::Put, revision)));
        assert_eq!(printed, [false, true, true]);
        assert!(!position.advance(&message(Operation::Bookmark, 12)));
        assert_eq!(position.resume(), 12);
    }

    #[test]
    fn people_may_use_the_names_they_use_elsewhere() {
        assert_eq!(name_of("apis"), "api");
        assert_eq!(name_of("spg"), "shared-policy-group");
        assert_eq!(name_of("identity"), "identity");
    }
}
