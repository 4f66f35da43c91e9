//! Header fields as a map, with a record of those that the gateway has written.

use http::{HeaderMap, HeaderName};

use super::lines::Lines;

/// Maximum names in the record. The values of further names count as received, which is the safer error.
const WRITTEN_MAX: usize = 256;

#[derive(Clone)]
pub(super) struct FieldMap {
    pub(super) fields: HeaderMap,
    /// Each name that was written, with the number of its received values. Those come before the written ones.
    written: Vec<(HeaderName, usize)>,
}

impl FieldMap {
    pub(super) fn received(fields: HeaderMap) -> Box<Self> {
        Box::new(Self {
            fields,
            written: Vec::new(),
        })
    }

    pub(super) fn of(lines: &Lines) -> Box<Self> {
        let mut map = Self::received(lines.to_map());
        for name in lines
            .names(true)
            .filter_map(|name| HeaderName::from_bytes(name).ok())
        {
            map.record(name, 0);
        }
        map
    }

    pub(super) fn received_count(&self, name: &HeaderName) -> usize {
        match self.written.iter().find(|(known, _)| known == name) {
            Some((_, count)) => *count,
            None => self.fields.get_all(name).iter().count(),
        }
    }

    /// Records that only the first `received_count` values of a field were received.
    pub(super) fn record(&mut self, name: HeaderName, received_count: usize) {
        self.forget(&name);
        if self.written.len() < WRITTEN_MAX {
            self.written.push((name, received_count));
        }
    }

    /// Lets all values of a field count as received.
    pub(super) fn forget(&mut self, name: &HeaderName) {
        self.written.retain(|(known, _)| known != name);
    }
}
