//! Read-ahead for sequential scans. Rules that prune the oldest entries scan on every transaction,
//! and a seek costs the store far more than reading a few more entries.

use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
};

use bytes::Bytes;

use crate::{ReadError, StateReader, Table};

/// Entries read ahead once a table is scanned sequentially.
const READ_AHEAD_ENTRIES: usize = 256;

/// Wraps the reader of a state that does not change meanwhile.
#[derive(Debug)]
pub struct ReadAhead<R> {
    base: R,
    cursors: RefCell<BTreeMap<Table, Cursor>>,
}

/// Position after the last scan of a table.
#[derive(Debug)]
struct Cursor {
    prefix: Bytes,
    last: Bytes,
    /// Prefetched entries after `last`.
    next: VecDeque<(Bytes, Bytes)>,
}

impl<R: StateReader> ReadAhead<R> {
    /// Starts without anything read ahead.
    pub fn new(base: R) -> ReadAhead<R> {
        ReadAhead {
            base,
            cursors: RefCell::default(),
        }
    }
}

impl<R: StateReader> StateReader for ReadAhead<R> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.base.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        let mut cursors = self.cursors.borrow_mut();
        let cursor = cursors.remove(&table);
        let cursor =
            cursor.filter(|cursor| cursor.prefix == prefix && after == Some(&*cursor.last));
        let (found, next) = match cursor {
            None => {
                let found = self.base.scan(table, prefix, after, limit)?;
                (found, VecDeque::new())
            }
            Some(Cursor { last, mut next, .. }) => {
                let missing = limit.saturating_sub(next.len());
                if missing > 0 {
                    let resume_after = next.back().map_or(&last, |(key, _)| key).clone();
                    let more = missing.saturating_add(READ_AHEAD_ENTRIES);
                    next.extend(self.base.scan(table, prefix, Some(&resume_after), more)?);
                }
                let count = limit.min(next.len());
                (next.drain(..count).collect(), next)
            }
        };
        if let Some((last, _)) = found.last() {
            let cursor = Cursor {
                prefix: Bytes::copy_from_slice(prefix),
                last: last.clone(),
                next,
            };
            cursors.insert(table, cursor);
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MemoryState, Write, tests::CompiledLimit};

    #[test]
    fn a_sequential_scan_takes_few_scans_of_the_store() {
        let mut state = MemoryState::new();
        let write = |number: u16| Write {
            table: Table::Event,
            key: Bytes::copy_from_slice(&number.to_be_bytes()),
            value: Some(Bytes::new()),
        };
        state.commit((0..1000).map(write).collect());
        let reader = ReadAhead::new(CompiledLimit::new(state));
        let mut after = Some(Bytes::copy_from_slice(&9_u16.to_be_bytes()));
        let mut read = 10;
        loop {
            // Scans of other tables in between do no harm.
            reader.scan(Table::Index, &[], None, 1).unwrap();
            let found = reader.scan(Table::Event, &[], after.as_deref(), 2).unwrap();
            let Some((last, _)) = found.last() else {
                break;
            };
            let expected = (read..read + 2).map(|number: u16| number.to_be_bytes());
            assert!(found.iter().map(|(key, _)| &key[..]).eq(expected));
            (after, read) = (Some(last.clone()), read + 2);
        }
        assert_eq!(read, 1000);
        let of_events = reader.base.scans.get() - (1000 - 10) / 2 - 1;
        assert!(of_events < 10, "{of_events} scans");
    }
}
