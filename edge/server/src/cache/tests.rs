use std::{
    fs,
    io::{self, Write},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use proptest::prelude::*;
use tempfile::TempDir;
use tidegate_sync::{
    edge::{AlarmCode, MinRevisions, Position, Preparation},
    limits::PROTOCOL_VERSION,
    object_change::ObjectChange,
};
use tidegate_view::{
    EMPTY_ROOT, FORMAT, FileSigner, Keyset, Manifest, OnlineKey, PublicKey, RootPin, SignedKeyset,
    SignedManifest, Signer, StagedView, TreeChange, TrustedKeyset, VerifiedView, diff,
};

use super::{
    boot::CachedState,
    disk::{Disk, DiskFile, FileSystem},
    error::{OpenError, StoreError},
    key_store::{KeyFile, KeyStoreError},
    store::{Cache, RECORDS_MAX},
    writer::{CacheWriter, Part},
};

/// A disk that fails after a number of operations, simulating a process killed at that point.
#[derive(Debug)]
struct FailingDisk {
    remaining: Arc<AtomicUsize>,
}

impl FailingDisk {
    fn after(operations: usize) -> (Arc<dyn Disk>, Arc<AtomicUsize>) {
        let remaining = Arc::new(AtomicUsize::new(operations));
        (
            Arc::new(Self {
                remaining: Arc::clone(&remaining),
            }),
            remaining,
        )
    }
}

fn spend(remaining: &AtomicUsize) -> io::Result<()> {
    let spent = remaining.try_update(Ordering::SeqCst, Ordering::SeqCst, |remaining| {
        remaining.checked_sub(1)
    });
    spent
        .map(|_| ())
        .map_err(|_none| io::Error::other("killed here"))
}

struct FailingFile {
    file: Box<dyn DiskFile>,
    remaining: Arc<AtomicUsize>,
}

impl Write for FailingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Err(error) = spend(&self.remaining) {
            // The kill comes in the middle of a write.
            let _ = self.file.write(&bytes[..bytes.len() / 2]);
            return Err(error);
        }
        self.file.write_all(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl DiskFile for FailingFile {
    fn sync(&mut self) -> io::Result<()> {
        spend(&self.remaining)?;
        self.file.sync()
    }
}

impl Disk for FailingDisk {
    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        spend(&self.remaining)?;
        let file = FileSystem.create(path)?;
        Ok(Box::new(FailingFile {
            file,
            remaining: Arc::clone(&self.remaining),
        }))
    }

    fn append(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        spend(&self.remaining)?;
        let file = FileSystem.append(path)?;
        Ok(Box::new(FailingFile {
            file,
            remaining: Arc::clone(&self.remaining),
        }))
    }

    fn truncate(&self, path: &Path, bytes: u64) -> io::Result<()> {
        spend(&self.remaining)?;
        FileSystem.truncate(path, bytes)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        spend(&self.remaining)?;
        FileSystem.rename(from, to)
    }

    fn sync_directory(&self, directory: &Path) -> io::Result<()> {
        spend(&self.remaining)?;
        FileSystem.sync_directory(directory)
    }
}

/// Signs views whose objects differ by revision.
struct ViewSigner {
    signer: FileSigner,
    keyset: TrustedKeyset,
    chain: Vec<SignedKeyset>,
    pin: RootPin,
    view_id: &'static str,
}

fn signer() -> FileSigner {
    FileSigner::from_pkcs8(&FileSigner::generate().unwrap()).unwrap()
}

impl ViewSigner {
    fn new() -> Self {
        let (root, signer) = (signer(), signer());
        let keyset = Keyset {
            version: 1,
            epoch: 1,
            trust_domain: "test".to_owned(),
            roots: vec![PublicKey {
                id: root.key_id().to_owned(),
                public_key: root.public_key(),
            }],
            root_threshold: 1,
            online_keys: vec![OnlineKey {
                id: signer.key_id().to_owned(),
                public_key: signer.public_key(),
                not_after_ms: 0,
            }],
            revoked: Vec::new(),
        };
        let chain = vec![SignedKeyset::sign(&keyset, &[&root]).unwrap()];
        let pin = keyset.pin();
        let keyset = TrustedKeyset::establish(&pin, &chain).unwrap();
        Self {
            signer,
            keyset,
            chain,
            pin,
            view_id: "DEFAULT/",
        }
    }

    /// Builds a view of objects `0..count`; the first one contains the revision.
    fn view(
        &self,
        revision: u64,
        count: usize,
        size: usize,
    ) -> (Arc<VerifiedView>, SignedManifest) {
        let mut staged = StagedView::empty();
        let mut objects = tidegate_view::ViewTree::new();
        for index in 0..count {
            let mut object = vec![b'x'; size];
            let tail = if index == 0 {
                format!("revision {revision}")
            } else {
                index.to_string()
            };
            object.extend_from_slice(tail.as_bytes());
            let hash = tidegate_view::object_hash(&object);
            objects.insert("api", &index.to_string(), hash, object.len() as u64);
            staged
                .apply("api", &index.to_string(), Some(Bytes::from(object)))
                .unwrap();
        }
        let manifest = Manifest {
            format: FORMAT,
            trust_domain: "test".to_owned(),
            view_id: self.view_id.to_owned(),
            epoch: 1,
            revision,
            root: objects.root(),
            objects: objects.len(),
            bytes: objects.bytes(),
            prev_root: EMPTY_ROOT,
            min_edge_level: 1,
            session_key_version: 0,
            issued_ms: 0,
            key_id: self.signer.key_id().to_owned(),
        };
        let signed = SignedManifest::sign(&manifest, &self.signer).unwrap();
        let verified = self
            .keyset
            .verify(&signed, self.view_id, None, PROTOCOL_VERSION)
            .unwrap();
        (Arc::new(staged.finish(verified).unwrap()), signed)
    }

    fn preparation(&self, from: Option<&VerifiedView>, revision: u64) -> Preparation {
        let (view, signed) = self.view(revision, 5, 1000);
        let empty = tidegate_view::ViewTree::new();
        let base = from.map_or(&empty, |from| from.tree());
        let changes = diff(base, view.tree())
            .into_iter()
            .map(|change| match change {
                TreeChange::Put(leaf) => ObjectChange {
                    object: view.get(&leaf.kind, &leaf.id).cloned(),
                    kind: leaf.kind.to_string(),
                    id: leaf.id.to_string(),
                },
                TreeChange::Remove { kind, id } => ObjectChange {
                    kind: kind.to_string(),
                    id: id.to_string(),
                    object: None,
                },
            })
            .collect();
        Preparation {
            from: base.root(),
            view,
            signed,
            changes,
        }
    }

    fn open(
        &self,
        directory: &Path,
        disk: Arc<dyn Disk>,
    ) -> Result<(Cache, CachedState), OpenError> {
        let keys = KeyFile {
            path: directory.join("cache.key"),
            disk: &FileSystem,
        };
        Cache::open_with(directory, &self.pin, &keys, disk)
    }

    fn boot(&self, directory: &Path) -> CachedState {
        self.open(directory, Arc::new(FileSystem)).unwrap().1
    }
}

/// Stores and activates revisions 1..=count, as an edge does.
fn run(
    view_signer: &ViewSigner,
    directory: &Path,
    disk: Arc<dyn Disk>,
    count: u64,
    active: &mut Vec<Position>,
) -> Result<(), StoreError> {
    let (mut cache, boot) = view_signer.open(directory, disk).unwrap();
    cache.store_keysets(&view_signer.chain)?;
    cache.store_pepper(b"pepper")?;
    cache.store_property_key(b"property key")?;
    let mut min_revisions = boot.min_revisions;
    let mut cached = boot.view;
    let first = cached
        .as_ref()
        .map_or(1, |cached| cached.manifest().revision + 1);
    for revision in first..first + count {
        let preparation = view_signer.preparation(cached.as_deref(), revision);
        cache.store(&preparation)?;
        let position = preparation.view.manifest().position();
        min_revisions.raise("DEFAULT/", position);
        cache.store_min_revisions(&min_revisions)?;
        active.push(position);
        cached = Some(preparation.view);
    }
    Ok(())
}

fn filled(count: u64) -> (ViewSigner, TempDir) {
    let (view_signer, directory) = (ViewSigner::new(), TempDir::new().unwrap());
    run(
        &view_signer,
        directory.path(),
        Arc::new(FileSystem),
        count,
        &mut Vec::new(),
    )
    .unwrap();
    (view_signer, directory)
}

fn codes(boot: &CachedState) -> Vec<AlarmCode> {
    boot.alarms.iter().map(|alarm| alarm.code).collect()
}

#[test]
fn empty_directory_is_not_ready_and_raises_no_alarm() {
    let (view_signer, directory) = (ViewSigner::new(), TempDir::new().unwrap());
    let boot = view_signer.boot(directory.path());
    assert!(boot.view.is_none() && !boot.is_servable && boot.alarms.is_empty());
}

#[test]
fn restores_full_view_and_deltas() {
    let (view_signer, directory) = filled(5);
    let boot = view_signer.boot(directory.path());
    assert!(boot.is_servable);
    assert_eq!(boot.alarms, []);
    assert_eq!(
        boot.view.unwrap().root(),
        view_signer.view(5, 5, 1000).0.root()
    );
    assert_eq!(boot.pepper.expose(), b"pepper");
    assert_eq!(boot.property_key.expose(), b"property key");
    assert!(
        !directory.path().join("cache/slot-b").exists(),
        "small changes append"
    );
}

#[test]
fn appends_after_restart() {
    let (view_signer, directory) = filled(2);
    run(
        &view_signer,
        directory.path(),
        Arc::new(FileSystem),
        2,
        &mut Vec::new(),
    )
    .unwrap();
    let boot = view_signer.boot(directory.path());
    assert_eq!(boot.view.unwrap().manifest().revision, 4);
    assert_eq!(boot.alarms, []);
}

#[test]
fn restores_objects_larger_than_a_block() {
    assert_restores(3, 700_000);
}

#[test]
fn restores_small_objects_from_several_blocks() {
    assert_restores(200, 400);
}

fn assert_restores(count: usize, size: usize) {
    let (view_signer, directory) = (ViewSigner::new(), TempDir::new().unwrap());
    let (mut cache, _) = view_signer
        .open(directory.path(), Arc::new(FileSystem))
        .unwrap();
    cache.store_keysets(&view_signer.chain).unwrap();
    let (view, signed) = view_signer.view(1, count, size);
    let preparation = Preparation {
        view,
        signed,
        from: [9; 32],
        changes: Vec::new(),
    };
    cache.store(&preparation).unwrap();
    let boot = view_signer.boot(directory.path());
    assert_eq!(boot.view.unwrap().root(), preparation.view.root());
}

#[test]
fn rollback_removes_last_version() {
    let (view_signer, directory) = filled(2);
    let (mut cache, boot) = view_signer
        .open(directory.path(), Arc::new(FileSystem))
        .unwrap();
    let cached = boot.view.unwrap();
    let revision = || {
        let boot = view_signer.boot(directory.path());
        assert!(boot.is_servable && boot.alarms.is_empty());
        boot.view.unwrap().manifest().revision
    };
    let delta = view_signer.preparation(Some(&cached), 3);
    // From an unknown root, as after a full transfer: the other slot is written.
    let full = Preparation {
        from: [9; 32],
        ..view_signer.preparation(None, 3)
    };
    for useless in [delta, full] {
        cache.store(&useless).unwrap();
        assert_eq!(revision(), 3);
        cache.roll_back().unwrap();
        assert_eq!(revision(), 2);
    }
    cache
        .store(&view_signer.preparation(Some(&cached), 4))
        .unwrap();
    assert_eq!(revision(), 4);
    let other = fs::metadata(directory.path().join("cache/slot-b")).unwrap();
    assert_eq!(other.len(), 0, "it was appended");
}

#[test]
fn compacts_into_other_slot_after_many_deltas() {
    let (view_signer, directory) = filled(RECORDS_MAX + 2);
    assert!(directory.path().join("cache/slot-b").exists());
    let boot = view_signer.boot(directory.path());
    assert_eq!(boot.view.unwrap().manifest().revision, RECORDS_MAX + 2);
    assert_eq!(boot.alarms, []);
}

#[test]
fn crash_during_any_write_boots_active_or_newer() {
    for operations in 0.. {
        let (view_signer, directory) = filled(2);
        let mut active = vec![view_signer.view(2, 5, 1000).0.manifest().position()];
        let (disk, remaining) = FailingDisk::after(operations);
        let outcome = run(&view_signer, directory.path(), disk, 2, &mut active);
        let boot = view_signer.boot(directory.path());
        assert!(
            boot.is_servable,
            "not servable after {operations} operations"
        );
        assert_eq!(boot.alarms, [], "after {operations} operations");
        let booted = boot.view.unwrap().manifest().position();
        let last = *active.last().unwrap();
        assert!(
            !booted.is_before(&last),
            "{booted:?} after {operations} operations"
        );

        // It can continue from there.
        run(
            &view_signer,
            directory.path(),
            Arc::new(FileSystem),
            1,
            &mut Vec::new(),
        )
        .unwrap();
        assert!(view_signer.boot(directory.path()).is_servable);
        if outcome.is_ok() && remaining.load(Ordering::SeqCst) > 0 {
            assert!(operations > 20, "the test met only {operations} steps");
            return;
        }
    }
}

#[test]
fn crash_during_full_copy_boots_active_or_newer() {
    for operations in 0.. {
        let (view_signer, directory) = filled(2);
        let (disk, remaining) = FailingDisk::after(operations);
        let (mut cache, boot) = view_signer.open(directory.path(), disk).unwrap();
        // From an unknown root, as after a full transfer: the other slot is written.
        let preparation = Preparation {
            from: [9; 32],
            ..view_signer.preparation(None, 9)
        };
        let stored = cache.store(&preparation);
        let boot_after = view_signer.boot(directory.path());
        assert!(boot_after.is_servable);
        assert_eq!(boot_after.alarms, [], "after {operations} operations");
        let floor = boot.min_revisions.get("DEFAULT/").unwrap();
        assert!(boot_after.min_revisions.admits("DEFAULT/", &floor));
        assert!(
            !boot_after
                .view
                .unwrap()
                .manifest()
                .position()
                .is_before(&floor)
        );
        if stored.is_ok() && remaining.load(Ordering::SeqCst) > 0 {
            return;
        }
    }
}

/// Starts an edge on the cache and simulates a crash.
fn crash(view_signer: &ViewSigner, directory: &Path) -> CachedState {
    let (mut cache, boot) = view_signer.open(directory, Arc::new(FileSystem)).unwrap();
    cache.begin().unwrap();
    boot
}

/// Builds a cache in which revision 2 is stable and revision 3 is not yet.
fn on_probation() -> (ViewSigner, TempDir) {
    let (view_signer, directory) = filled(2);
    let (mut cache, boot) = view_signer
        .open(directory.path(), Arc::new(FileSystem))
        .unwrap();
    cache.begin().unwrap();
    let stable = boot.view.unwrap().manifest().position();
    cache.mark_stable("DEFAULT/", &stable).unwrap();
    let disk = Arc::new(FileSystem);
    run(&view_signer, directory.path(), disk, 1, &mut Vec::new()).unwrap();
    (view_signer, directory)
}

#[test]
fn crash_loop_quarantines_changed_objects() {
    let (view_signer, directory) = on_probation();
    for _ in 0..2 {
        let boot = crash(&view_signer, directory.path());
        assert!(boot.quarantine.objects.is_empty() && boot.alarms.is_empty());
    }
    let object = |revision| {
        view_signer
            .view(revision, 5, 1000)
            .0
            .get("api", "0")
            .cloned()
            .unwrap()
    };
    for alarms in [&[AlarmCode::CrashLoop][..], &[]] {
        let boot = crash(&view_signer, directory.path());
        assert_eq!(codes(&boot), alarms);
        assert_eq!(boot.view.as_ref().unwrap().manifest().revision, 3);
        let [quarantined] = boot.quarantine.objects.as_slice() else {
            panic!("{:?}", boot.quarantine)
        };
        assert_eq!(quarantined.id, "0");
        assert_eq!(
            quarantined.object_hash,
            tidegate_view::object_hash(&object(3))
        );
        assert_eq!(quarantined.last_known_good, Some(object(2)));
    }

    // The next version changes the object and also crashes: the last known good content is still
    // that of revision 2.
    let (mut cache, boot) = view_signer
        .open(directory.path(), Arc::new(FileSystem))
        .unwrap();
    let stable = boot.view.unwrap().manifest().position();
    cache.mark_stable("DEFAULT/", &stable).unwrap();
    let disk = Arc::new(FileSystem);
    run(&view_signer, directory.path(), disk, 1, &mut Vec::new()).unwrap();
    let boot = (0..3)
        .map(|_| crash(&view_signer, directory.path()))
        .last()
        .unwrap();
    let hash = tidegate_view::object_hash(&object(4));
    let quarantined = boot
        .quarantine
        .objects
        .iter()
        .find(|one| one.object_hash == hash);
    assert_eq!(quarantined.unwrap().last_known_good, Some(object(2)));
}

#[test]
fn clean_stop_or_late_crash_is_not_a_crash_loop() {
    let (view_signer, directory) = on_probation();
    for round in 0..8 {
        let (mut cache, boot) = view_signer
            .open(directory.path(), Arc::new(FileSystem))
            .unwrap();
        assert_eq!(boot.alarms, [], "round {round}");
        cache.begin().unwrap();
        if round == 4 {
            let cached = boot.view.unwrap();
            cache
                .mark_stable("DEFAULT/", &cached.manifest().position())
                .unwrap();
        } else if round < 4 {
            cache.stop().unwrap();
        }
    }
}

#[test]
fn crash_loop_without_stable_version_quarantines_view() {
    let (view_signer, directory) = filled(2);
    let boot = (0..4)
        .map(|_| crash(&view_signer, directory.path()))
        .last()
        .unwrap();
    assert_eq!(codes(&boot), [AlarmCode::CrashLoop]);
    assert_eq!(
        boot.quarantine.whole_view,
        boot.view.map(|held| held.root())
    );
}

#[test]
fn an_older_copy_of_the_cache_is_not_served() {
    let (view_signer, directory) = filled(2);
    let slot = directory.path().join("cache/slot-a");
    let old = fs::read(&slot).unwrap();
    run(
        &view_signer,
        directory.path(),
        Arc::new(FileSystem),
        2,
        &mut Vec::new(),
    )
    .unwrap();
    fs::write(&slot, old).unwrap();
    let boot = view_signer.boot(directory.path());
    assert!(!boot.is_servable);
    assert_eq!(codes(&boot), [AlarmCode::Cache]);
    assert_eq!(
        boot.view.unwrap().manifest().revision,
        2,
        "still a base for a delta"
    );
}

#[test]
fn corrupt_inactive_slot_falls_back_to_other() {
    let (view_signer, directory) = filled(2);
    let (mut cache, _) = view_signer
        .open(directory.path(), Arc::new(FileSystem))
        .unwrap();
    cache
        .store(&Preparation {
            from: [9; 32],
            ..view_signer.preparation(None, 9)
        })
        .unwrap();
    let slot = directory.path().join("cache/slot-b");
    let mut bytes = fs::read(&slot).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&slot, bytes).unwrap();
    let boot = view_signer.boot(directory.path());
    assert!(boot.is_servable);
    assert_eq!(codes(&boot), [AlarmCode::Cache]);
    assert_eq!(boot.view.unwrap().manifest().revision, 2);
}

#[test]
fn an_edge_whose_tags_have_changed_starts_with_its_new_view() {
    let (mut view_signer, directory) = filled(5);
    view_signer.view_id = "DEFAULT/eu";
    let (mut cache, mut boot) = view_signer
        .open(directory.path(), Arc::new(FileSystem))
        .unwrap();
    // The objects of the new view have not changed for a while.
    let preparation = view_signer.preparation(None, 3);
    cache.store(&preparation).unwrap();
    let still_the_old = view_signer.boot(directory.path()).view.unwrap();
    assert_eq!(still_the_old.manifest().view_id, "DEFAULT/");
    let position = preparation.view.manifest().position();
    boot.min_revisions.raise(view_signer.view_id, position);
    cache.store_min_revisions(&boot.min_revisions).unwrap();
    let boot = view_signer.boot(directory.path());
    assert!(boot.is_servable);
    assert_eq!(boot.view.unwrap().manifest().view_id, "DEFAULT/eu");
}

#[test]
fn the_second_copy_is_not_served_without_a_floor_or_for_earlier_tags() {
    for view_id in ["DEFAULT/", "DEFAULT/eu"] {
        let (mut view_signer, directory) = filled(2);
        view_signer.view_id = view_id;
        let (mut cache, mut boot) = view_signer
            .open(directory.path(), Arc::new(FileSystem))
            .unwrap();
        let newer = view_signer.preparation(None, 3);
        cache.store(&newer).unwrap();
        boot.min_revisions
            .raise(view_id, newer.view.manifest().position());
        cache.store_min_revisions(&boot.min_revisions).unwrap();
        fs::write(cache.path("slot-b"), b"").unwrap();
        if view_id == "DEFAULT/" {
            fs::remove_file(cache.path("floor")).unwrap();
        }
        let boot = view_signer.boot(directory.path());
        assert!(!boot.is_servable && !boot.alarms.is_empty(), "{view_id}");
    }
}

#[test]
fn a_crash_during_a_retry_restores_the_quarantine() {
    let (view_signer, directory) = on_probation();
    for _ in 0..3 {
        crash(&view_signer, directory.path());
    }
    let open = || {
        view_signer
            .open(directory.path(), Arc::new(FileSystem))
            .unwrap()
    };
    open().0.store_retries(1).unwrap();
    let (mut cache, boot) = open();
    assert_eq!((cache.retries(), boot.quarantine.objects.len()), (1, 1));
    cache.end_quarantine().unwrap();
    assert!(open().1.quarantine.is_empty());
}

#[test]
fn missing_floor_raises_alarm() {
    let (view_signer, directory) = filled(2);
    fs::remove_file(directory.path().join("cache/floor")).unwrap();
    assert_eq!(
        codes(&view_signer.boot(directory.path())),
        [AlarmCode::Floor]
    );
}

#[test]
fn rejects_cache_of_other_trust_root() {
    let (_, directory) = filled(2);
    let boot = ViewSigner::new().boot(directory.path());
    assert!(boot.view.is_none() && !boot.is_servable);
    assert_eq!(codes(&boot), [AlarmCode::Keyset]);
}

#[test]
fn content_is_encrypted_on_disk() {
    let (_, directory) = filled(3);
    for entry in fs::read_dir(directory.path().join("cache")).unwrap() {
        let bytes = fs::read(entry.unwrap().path()).unwrap();
        for secret in [
            b"pepper".as_slice(),
            b"property key",
            b"xxxxxxxx",
            b"revision 3",
        ] {
            assert!(!bytes.windows(secret.len()).any(|window| window == secret));
        }
    }
}

/// Stores and activates a revision as the sync client does, ignoring failures.
fn activate(writer: &mut CacheWriter, preparation: &Preparation) {
    let mut min_revisions = MinRevisions::default();
    min_revisions.raise("DEFAULT/", preparation.view.manifest().position());
    let _ = writer.store_view(preparation.clone());
    let _ = writer.write(Part::Floor, move |cache| {
        cache.store_min_revisions(&min_revisions)
    });
}

#[test]
fn retry_completes_cache_after_any_failed_write() {
    for operations in 0.. {
        let (view_signer, directory) = (ViewSigner::new(), TempDir::new().unwrap());
        let (disk, remaining) = FailingDisk::after(operations);
        let mut writer = CacheWriter::new(view_signer.open(directory.path(), disk).unwrap().0);
        let chain = view_signer.chain.clone();
        let _ = writer.write(Part::Keysets, move |cache| cache.store_keysets(&chain));
        let _ = writer.write(Part::Pepper, |cache| cache.store_pepper(b"pepper"));
        let _ = writer.write(Part::PropertyKey, |cache| cache.store_property_key(b"key"));
        let first = view_signer.preparation(None, 1);
        let second = view_signer.preparation(Some(&first.view), 2);
        activate(&mut writer, &first);
        activate(&mut writer, &second);
        if !writer.has_pending() {
            assert!(operations > 20, "only {operations} operations");
            return;
        }
        assert!(writer.retry().is_err() && writer.has_pending());
        remaining.store(usize::MAX, Ordering::SeqCst);
        writer.retry().unwrap();
        assert!(!writer.has_pending());
        let boot = view_signer.boot(directory.path());
        assert!(boot.is_servable, "after {operations}: {:?}", boot.alarms);
        assert_eq!(boot.view.unwrap().root(), second.view.root());
        assert_eq!(boot.pepper.expose(), b"pepper", "after {operations}");
        assert_eq!(boot.property_key.expose(), b"key", "after {operations}");
    }
}

#[test]
fn writes_pending_view_after_successor_rollback() {
    for successor_operations in [0, usize::MAX] {
        let (view_signer, directory) = filled(1);
        let (disk, remaining) = FailingDisk::after(0);
        let (cache, boot) = view_signer.open(directory.path(), disk).unwrap();
        let mut writer = CacheWriter::new(cache);
        let second = view_signer.preparation(boot.view.as_deref(), 2);
        activate(&mut writer, &second);
        remaining.store(successor_operations, Ordering::SeqCst);
        let _ = writer.store_view(view_signer.preparation(Some(&second.view), 3));
        let _ = writer.roll_back();
        remaining.store(usize::MAX, Ordering::SeqCst);
        writer.retry().unwrap();
        let boot = view_signer.boot(directory.path());
        assert!(boot.is_servable, "{:?}", boot.alarms);
        assert_eq!(boot.view.unwrap().root(), second.view.root());
    }
}

#[cfg(unix)]
#[test]
fn rejects_world_readable_key() {
    use std::os::unix::fs::PermissionsExt as _;
    let (view_signer, directory) = filled(1);
    let key = directory.path().join("cache.key");
    assert_eq!(
        fs::metadata(&key).unwrap().permissions().mode() & 0o777,
        0o600
    );
    fs::set_permissions(&key, fs::Permissions::from_mode(0o644)).unwrap();
    let rejected = view_signer
        .open(directory.path(), Arc::new(FileSystem))
        .unwrap_err();
    assert!(matches!(
        rejected,
        OpenError::Key(KeyStoreError::TooOpen { .. })
    ));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// With a bit flipped anywhere, the edge boots exactly what was stored or serves nothing.
    #[test]
    fn a_flipped_byte_is_never_served(
        file in prop_oneof![Just("slot-a"), Just("floor"), Just("secrets"), Just("current")],
        place in any::<prop::sample::Index>(),
        bit in 0..8_u8,
    ) {
        let (author, directory) = filled(3);
        let path = directory.path().join("cache").join(file);
        let mut bytes = fs::read(&path).unwrap();
        let at = place.index(bytes.len());
        bytes[at] ^= 1 << bit;
        fs::write(&path, &bytes).unwrap();
        let boot = author.boot(directory.path());
        if boot.is_servable {
            let held = boot.view.unwrap();
            prop_assert_eq!(held.manifest().revision, 3);
            prop_assert_eq!(held.root(), author.view(3, 5, 1000).0.root());
        } else {
            prop_assert!(!boot.alarms.is_empty());
        }
    }

    /// A slot truncated anywhere never causes a revision older than the last active one to be
    /// served.
    #[test]
    fn a_truncated_slot_is_never_served(place in any::<prop::sample::Index>()) {
        let (author, directory) = filled(3);
        let path = directory.path().join("cache/slot-a");
        let bytes = fs::read(&path).unwrap();
        fs::write(&path, &bytes[..place.index(bytes.len())]).unwrap();
        let boot = author.boot(directory.path());
        prop_assert!(!boot.is_servable);
        prop_assert!(!boot.alarms.is_empty());
    }
}
