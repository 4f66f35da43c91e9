//! Looks up message layouts by API key and version.

use std::sync::{LazyLock, OnceLock};

use super::{
    layout::Layout,
    parse::{self, Message},
};
use crate::ApiKey;

/// Which way a message goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Direction {
    /// From a client to a broker.
    Request,
    /// From a broker to a client.
    Response,
}

/// Structures that the members of a group exchange as opaque bytes inside messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Embedded {
    /// The subscription of a consumer group member.
    Subscription,
    /// The assignment of a consumer group member.
    Assignment,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Name {
    Message(Direction, ApiKey),
    Embedded(Embedded),
}

impl Name {
    /// Returns its index in [`ENTRIES`]. Every request needs several lookups, and API keys are consecutive.
    fn index(self) -> usize {
        let (key, column) = match self {
            Self::Message(Direction::Request, key) => (key.0, 0),
            Self::Message(Direction::Response, key) => (key.0, 1),
            Self::Embedded(kind) => (kind as i16, 2),
        };
        3 * usize::from(key.cast_unsigned()) + column
    }

    fn entry(self) -> Option<&'static Entry> {
        ENTRIES.get(self.index())?.as_ref()
    }
}

/// One message in all its versions; layouts are built on first use.
#[derive(Debug)]
struct Entry {
    message: Message,
    layouts: Box<[OnceLock<Layout>]>,
}

static ENTRIES: LazyLock<Vec<Option<Entry>>> = LazyLock::new(|| {
    let messages = parse::parse(include_str!("messages.txt"));
    #[expect(
        clippy::expect_used,
        reason = "the table is part of the program; a test reads it"
    )]
    let messages = messages.expect("messages.txt is well-formed");
    let mut entries = Vec::new();
    for message in messages {
        let layouts = message.versions.iter().map(|_| OnceLock::new()).collect();
        let index = message.name.index();
        entries.resize_with(entries.len().max(index + 1), || None);
        entries[index] = Some(Entry { message, layouts });
    }
    entries
});

/// The layout of a message, or `None` if this version of it is not known.
#[must_use]
pub fn layout(direction: Direction, key: ApiKey, version: i16) -> Option<&'static Layout> {
    find(Name::Message(direction, key), version)
}

/// Returns the layout of an embedded structure. Clients may be newer than the table: the newest
/// known version is a prefix of all later ones.
#[must_use]
pub fn embedded(kind: Embedded, version: i16) -> Option<&'static Layout> {
    let newest = Name::Embedded(kind).entry()?.message.versions.last;
    find(Name::Embedded(kind), version.min(newest))
}

/// The versions of a message that are known, first and last; `None` for an unknown one.
#[must_use]
pub fn versions(key: ApiKey) -> Option<(i16, i16)> {
    let entry = Name::Message(Direction::Request, key).entry()?;
    let versions = entry.message.versions;
    Some((versions.first, versions.last))
}

/// All messages that are known.
pub fn api_keys() -> impl Iterator<Item = ApiKey> {
    let names = ENTRIES.iter().flatten().map(|entry| entry.message.name);
    names.filter_map(|name| match name {
        Name::Message(Direction::Request, key) => Some(key),
        _ => None,
    })
}

fn find(name: Name, version: i16) -> Option<&'static Layout> {
    let entry = name.entry()?;
    let index = version.checked_sub(entry.message.versions.first)?;
    let slot = entry.layouts.get(usize::try_from(index).ok()?)?;
    Some(slot.get_or_init(|| entry.message.layout(version)))
}
