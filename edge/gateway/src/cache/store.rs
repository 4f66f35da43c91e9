//! Writes views, secrets and probation state to the cache directory.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use aws_lc_rs::rand::{SecureRandom as _, SystemRandom};
use tidegate_sync::{
    edge::{Floors, Position, Preparation},
    node::ObjectChange,
};
use tidegate_view::{EMPTY_ROOT, Hash, RootPin, SignedKeyset};

use super::{
    boot::Boot,
    disk::{Disk, FileSystem, replace},
    error::{OpenError, StoreError},
    key_store::{KeyFile, KeyStore},
    layout::{FLOOR, POINTER, PROBATION, SECRETS, SLOTS, SPARES},
    probation::{Probation, Spares, Withheld},
    record::{RecordHeader, write_record},
    seal::{SealError, Sealer},
    sealed_file::{StoredFloors, StoredKeyset, StoredSecrets, read_sealed, write_sealed},
};

/// Deltas appended to a slot before it is written anew: bounds what a boot replays.
pub(super) const RECORDS_MAX: u64 = 512;
/// Below this size a slot is not written anew because of its deltas.
const SLOT_BYTES_MIN: u64 = 1024 * 1024;

/// The open cache; one owner writes.
#[derive(Debug)]
pub(crate) struct Cache {
    directory: PathBuf,
    disk: Arc<dyn Disk>,
    pub(super) sealer: Sealer,
    pub(super) current: Option<CurrentSlot>,
    newest: Option<Newest>,
    pub(super) secrets: StoredSecrets,
    /// True while the file lacks a change of `secrets`.
    has_unwritten_secrets: bool,
    pub(super) probation: Probation,
}

/// The version stored last, as long as it can be taken back.
#[derive(Debug)]
struct Newest {
    /// The slot it is in.
    index: usize,
    /// Length of that slot without it.
    bytes_before: u64,
    current_before: Option<CurrentSlot>,
}

/// The slot that deltas are appended to.
#[derive(Debug, Clone)]
pub(super) struct CurrentSlot {
    pub(super) index: usize,
    pub(super) id: Vec<u8>,
    pub(super) root: Hash,
    pub(super) view_id: String,
    /// The one key that signed it: whoever revokes another must not take this slot away.
    pub(super) key_id: String,
    pub(super) records: u64,
    pub(super) full_bytes: u64,
    pub(super) delta_bytes: u64,
    /// False after a failed or cut-off write: the next store goes to the other slot.
    pub(super) is_appendable: bool,
}

impl Cache {
    /// Opens the cache under `data_dir`, making key and directory on first use, and verifies it.
    pub(crate) fn open(data_dir: &Path, pin: &RootPin) -> Result<(Self, Boot), OpenError> {
        let keys = KeyFile {
            path: data_dir.join("cache.key"),
            disk: &FileSystem,
        };
        Self::open_with(data_dir, pin, &keys, Arc::new(FileSystem))
    }

    pub(super) fn open_with(
        data_dir: &Path,
        pin: &RootPin,
        keys: &dyn KeyStore,
        disk: Arc<dyn Disk>,
    ) -> Result<(Self, Boot), OpenError> {
        let directory = data_dir.join("cache");
        fs::create_dir_all(&directory).map_err(|source| OpenError::Directory {
            path: directory.clone(),
            source,
        })?;
        let sealer = Sealer::new(&keys.cache_key()?);
        let secrets = StoredSecrets::default();
        let mut cache = Self {
            directory,
            disk,
            sealer,
            current: None,
            newest: None,
            secrets,
            has_unwritten_secrets: false,
            probation: Probation::default(),
        };
        let boot = cache.boot(pin);
        Ok((cache, boot))
    }

    /// Makes a verified view durable: as a delta where possible, else as a full copy.
    pub(crate) fn store(&mut self, preparation: &Preparation) -> Result<(), StoreError> {
        let manifest = preparation.view.manifest();
        let current_before = self.current.clone();
        self.newest = None;
        let delta = match &mut self.current {
            Some(current) if current.takes(preparation) => {
                // Until the write is known to be whole, nothing may follow it.
                current.is_appendable = false;
                Some((current.index, current.header(manifest)))
            }
            _ => None,
        };
        let (index, bytes_before) = match &delta {
            Some((index, _)) => (*index, fs::metadata(self.path(SLOTS[*index]))?.len()),
            None => {
                let current = current_before.as_ref();
                (current.map_or(0, |current| 1 - current.index), 0)
            }
        };
        self.newest = Some(Newest {
            index,
            bytes_before,
            current_before,
        });
        match delta {
            Some((_, header)) => self.append(index, &header, preparation),
            None => self.write_full(index, preparation),
        }
    }

    /// Takes back the version stored last, which turned out to be of no use: a start goes on from the one before.
    pub(crate) fn take_back(&mut self) -> Result<(), StoreError> {
        let Some(newest) = &self.newest else {
            return Ok(());
        };
        let path = self.path(SLOTS[newest.index]);
        match self.disk.truncate(&path, newest.bytes_before) {
            // A store that failed may not have created the slot.
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
            Ok(()) | Err(_) => {}
        }
        self.current = self.newest.take().and_then(|newest| newest.current_before);
        Ok(())
    }

    fn append(
        &mut self,
        index: usize,
        header: &RecordHeader,
        preparation: &Preparation,
    ) -> Result<(), StoreError> {
        let mut file = self.disk.append(&self.path(SLOTS[index]))?;
        let changes = preparation.changes.iter().cloned();
        let written = write_record(
            file.as_mut(),
            &self.sealer,
            header,
            changes,
            &preparation.signed,
        )?;
        if let Some(current) = &mut self.current {
            current.root = preparation.view.manifest().root;
            current.records += 1;
            current.delta_bytes += written;
            current.is_appendable = true;
        }
        Ok(())
    }

    fn write_full(&mut self, index: usize, preparation: &Preparation) -> Result<(), StoreError> {
        let manifest = preparation.view.manifest();
        let mut id = vec![0; 16];
        SystemRandom::new()
            .fill(&mut id)
            .map_err(|_unspecified| SealError::CannotSeal)?;
        let mut current = CurrentSlot {
            index,
            id,
            root: manifest.root,
            view_id: manifest.view_id.clone(),
            key_id: manifest.key_id.clone(),
            records: 0,
            full_bytes: 0,
            delta_bytes: 0,
            is_appendable: true,
        };
        let header = current.header(manifest);
        let mut file = self.disk.create(&self.path(SLOTS[index]))?;
        let objects = preparation
            .view
            .iter()
            .map(|(kind, id, object)| ObjectChange {
                kind: kind.to_owned(),
                id: id.to_owned(),
                object: Some(object.clone()),
            });
        current.full_bytes = write_record(
            file.as_mut(),
            &self.sealer,
            &header,
            objects,
            &preparation.signed,
        )?;
        current.records = 1;
        replace(
            self.disk.as_ref(),
            &self.path(POINTER),
            SLOTS[index].as_bytes(),
        )?;
        self.current = Some(current);
        Ok(())
    }

    /// Makes durable what is active now.
    pub(crate) fn raise_floor(&self, floors: &Floors) -> Result<(), StoreError> {
        let stored = StoredFloors::of(floors);
        write_sealed(self.disk.as_ref(), &self.sealer, &self.path(FLOOR), &stored)?;
        Ok(())
    }

    /// Notes that the process runs: from now on its end counts as a death unless [`Cache::stop`] comes first.
    pub(crate) fn begin(&mut self) -> Result<(), StoreError> {
        self.probation.begin();
        self.write_probation()
    }

    /// Revision of the newest version that is proven; 0 for none.
    pub(crate) fn proven_revision(&self) -> u64 {
        self.probation.revision()
    }

    /// Notes that a version was active long enough without ending the process.
    pub(crate) fn prove(&mut self, view_id: &str, position: &Position) -> Result<(), StoreError> {
        self.probation.prove(view_id, position);
        self.write_probation()
    }

    /// Notes that the process ends because it was asked to.
    pub(crate) fn stop(&mut self) -> Result<(), StoreError> {
        self.probation.stop();
        self.write_probation()
    }

    fn write_probation(&self) -> Result<(), StoreError> {
        let path = self.path(PROBATION);
        write_sealed(self.disk.as_ref(), &self.sealer, &path, &self.probation)?;
        Ok(())
    }

    /// Keeps what runs in the place of objects that are refused, for the next start.
    pub(crate) fn keep_spares(&self, spares: Vec<Withheld>) -> Result<(), StoreError> {
        let (path, spares) = (self.path(SPARES), Spares::new(spares));
        let known = read_sealed::<Spares>(&self.sealer, &path).unwrap_or_default();
        if known != spares {
            write_sealed(self.disk.as_ref(), &self.sealer, &path, &spares)?;
        }
        Ok(())
    }

    /// Keeps the keysets that lead from the pin.
    pub(crate) fn keep_keysets(&mut self, chain: &[SignedKeyset]) -> Result<(), StoreError> {
        self.secrets.keysets = chain.iter().map(StoredKeyset::of).collect();
        self.write_secrets()
    }

    /// Keeps the key of API-key hashes.
    pub(crate) fn keep_pepper(&mut self, pepper: &[u8]) -> Result<(), StoreError> {
        if self.secrets.pepper == pepper && !self.has_unwritten_secrets {
            return Ok(());
        }
        self.secrets.pepper = pepper.to_vec();
        self.write_secrets()
    }

    /// True if there are keys of API-key hashes and of encrypted properties.
    pub(crate) fn has_secrets(&self) -> bool {
        !self.secrets.pepper.is_empty() && !self.secrets.property_key.is_empty()
    }

    /// Keeps the key of encrypted properties.
    pub(crate) fn keep_property_key(&mut self, key: &[u8]) -> Result<(), StoreError> {
        if self.secrets.property_key == key && !self.has_unwritten_secrets {
            return Ok(());
        }
        self.secrets.property_key = key.to_vec();
        self.write_secrets()
    }

    fn write_secrets(&mut self) -> Result<(), StoreError> {
        self.has_unwritten_secrets = true;
        let path = self.path(SECRETS);
        write_sealed(self.disk.as_ref(), &self.sealer, &path, &self.secrets)?;
        self.has_unwritten_secrets = false;
        Ok(())
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }
}

impl CurrentSlot {
    /// True if the preparation continues this slot and the slot has not grown too long. What began with nothing continues
    /// none: a full copy costs the same.
    fn takes(&self, preparation: &Preparation) -> bool {
        self.is_appendable
            && preparation.from != EMPTY_ROOT
            && self.root == preparation.from
            && self.view_id == preparation.view.manifest().view_id
            && self.key_id == preparation.view.manifest().key_id
            && self.records < RECORDS_MAX
            && self.delta_bytes < self.full_bytes.max(SLOT_BYTES_MIN)
    }

    fn header(&self, manifest: &tidegate_view::VerifiedManifest) -> RecordHeader {
        RecordHeader {
            trust_domain: manifest.trust_domain.clone(),
            view_id: manifest.view_id.clone(),
            epoch: manifest.epoch,
            revision: manifest.revision,
            slot_id: self.id.clone(),
            number: self.records,
        }
    }
}
