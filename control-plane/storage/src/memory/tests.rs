use std::{cell::Cell, io, rc::Rc};

use bytes::Bytes;
use tidegate_state::{StateReader as _, Table, Write};

use super::MemoryDisk;
use crate::{Commit, LogLimits, LogPosition, LogWriter, Storage};

fn open(disk: &MemoryDisk) -> (Storage, LogWriter) {
    disk.open(LogLimits::default()).unwrap()
}

fn commit(storage: &Storage, index: u64) {
    let applied = LogPosition {
        index,
        id: Bytes::new(),
    };
    let writes = [Write {
        table: Table::Resource,
        key: Bytes::from(index.to_string()),
        value: Some(Bytes::from_static(b"value")),
    }];
    let membership = None;
    let commit = Commit {
        writes: &writes,
        applied: &applied,
        membership,
    };
    storage.state.commit(commit).unwrap();
}

fn applied(storage: &Storage) -> u64 {
    storage
        .state
        .applied()
        .unwrap()
        .map_or(0, |mark| mark.index)
}

#[test]
fn entries_are_readable_at_once_and_durable_when_written() {
    let disk = MemoryDisk::new();
    let (mut storage, writer) = open(&disk);
    let entry = Bytes::from_static(b"entry");
    storage
        .log
        .append(1, vec![entry.clone()], Box::new(|| {}))
        .unwrap();
    assert_eq!(
        storage.log.reader().last().unwrap(),
        Some((1, entry.clone()))
    );
    disk.cut_power(&mut |_| 0);
    assert_eq!(open(&disk).0.log.reader().last().unwrap(), None);

    assert!(writer.write_queued());
    assert!(!writer.write_queued());
    disk.cut_power(&mut |_| 0);
    assert_eq!(open(&disk).0.log.reader().last().unwrap(), Some((1, entry)));
}

#[test]
fn prefix_of_unsynced_writes_survives() {
    let disk = MemoryDisk::new();
    let (storage, _writer) = open(&disk);
    (1..=3).for_each(|index| commit(&storage, index));
    storage.state.sync().unwrap();
    let view = storage.state.snapshot();
    (4..=9).for_each(|index| commit(&storage, index));
    assert_eq!(applied(&storage), 9);
    let call_count = Rc::new(Cell::new(0));
    disk.cut_power(&mut |unsynced| {
        call_count.set(call_count.get() + unsynced);
        unsynced / 2
    });
    assert_eq!(call_count.get(), 6);

    let (storage, _writer) = open(&disk);
    assert_eq!(applied(&storage), 6);
    assert!(storage.state.get(Table::Resource, b"6").unwrap().is_some());
    assert!(storage.state.get(Table::Resource, b"7").unwrap().is_none());
    assert_eq!(view.applied().unwrap().unwrap().index, 3);
}

#[test]
fn a_snapshot_moves_the_state_from_one_disk_to_another() {
    let (from, to) = (MemoryDisk::new(), MemoryDisk::new());
    let ((source, _), (target, _)) = (open(&from), open(&to));
    (1..=3).for_each(|index| commit(&source, index));
    commit(&target, 1);
    let view = source.state.snapshot();
    let built = source.snapshots.build(&view, u64::MAX).unwrap();
    let mut incoming = target.snapshots.receive(u64::MAX).unwrap();
    for chunk in built.chunks().unwrap() {
        incoming.push(&chunk.unwrap()).unwrap();
    }
    target
        .snapshots
        .install(incoming.finish().unwrap())
        .unwrap();
    to.cut_power(&mut |_| 0);

    let (target, _) = open(&to);
    assert_eq!(applied(&target), 3);
    assert_eq!(
        target.state.digest().unwrap(),
        source.state.digest().unwrap()
    );
    let current = target.snapshots.current().unwrap().unwrap();
    assert_eq!(current.applied().unwrap().index, 3);
}

#[test]
fn full_disk_fails_writes_until_cleared() {
    let disk = MemoryDisk::new();
    let (storage, _writer) = open(&disk);
    commit(&storage, 1);
    disk.fail(Some(io::ErrorKind::StorageFull));
    assert!(storage.state.sync().is_err());
    let built = storage.snapshots.build(&storage.state.snapshot(), u64::MAX);
    assert!(built.unwrap_err().is_storage_full());
    disk.fail(None);
    storage.state.sync().unwrap();
}
