//! Reads and verifies the cache when the edge starts.

use std::{fs, sync::Arc};

use tidegate_model::Secret;
use tidegate_sync::edge::{Alarm, AlarmCode, Floors};
use tidegate_view::{RootPin, SignedKeyset, SignedManifest, TrustedKeyset, VerifiedView};

use super::{
    Withheld, Withholding,
    layout::{FLOOR, POINTER, PROBATION, SECRETS, SLOTS, SPARES},
    probation::Spares,
    sealed_file::{SealedFileError, StoredFloors, StoredKeyset, read_sealed},
    slot::{LoadedSlot, alarm_of, load_slot},
    store::{Cache, CurrentSlot},
};

/// What a boot finds.
#[derive(Debug)]
pub(crate) struct Boot {
    /// Keysets that lead from the pin, with the trust they give.
    pub(crate) trust: Option<(TrustedKeyset, Vec<SignedKeyset>)>,
    /// Key of API-key hashes.
    pub(crate) pepper: Secret<Vec<u8>>,
    /// Key of encrypted properties.
    pub(crate) property_key: Secret<Vec<u8>>,
    /// The newest view that verifies.
    pub(crate) held: Option<Arc<VerifiedView>>,
    /// The manifest of `held` as it was signed, for edges that follow through this one.
    pub(crate) signed: Option<SignedManifest>,
    /// True if `held` may be served: it is not older than what was active.
    pub(crate) is_servable: bool,
    /// What of `held` ended the process before, and is left out.
    pub(crate) withholding: Withholding,
    /// What ran in the place of objects of `held` that were refused.
    pub(crate) spares: Vec<Withheld>,
    /// What was active.
    pub(crate) floors: Floors,
    /// What was found wrong.
    pub(crate) alarms: Vec<Alarm>,
}

impl Cache {
    pub(super) fn boot(&mut self, pin: &RootPin) -> Boot {
        let mut alarms = Vec::new();
        let floors = self.read_floors(&mut alarms);
        let trust = self.read_secrets(pin, &floors, &mut alarms);
        let mut boot = Boot {
            trust: None,
            pepper: Secret::new(self.secrets.pepper.clone()),
            property_key: Secret::new(self.secrets.property_key.clone()),
            held: None,
            signed: None,
            is_servable: false,
            withholding: Withholding::default(),
            spares: Vec::new(),
            floors: floors.clone().unwrap_or_default(),
            alarms,
        };
        // A damaged or missing one says nothing: the next minute will.
        self.probation = read_sealed(&self.sealer, &self.path(PROBATION)).unwrap_or_default();
        if let Some((keyset, _)) = &trust {
            let slots = self.read_slots(keyset, &mut boot.alarms);
            self.choose(slots, &floors, &mut boot);
        }
        boot.trust = trust;
        boot
    }

    fn read_floors(&self, alarms: &mut Vec<Alarm>) -> Option<Floors> {
        let stored = read_sealed::<StoredFloors>(&self.sealer, &self.path(FLOOR));
        match stored.and_then(StoredFloors::restore) {
            Ok(floors) => Some(floors),
            Err(SealedFileError::Missing) if !self.path(POINTER).exists() => None,
            // Between the first store and the first activation there is no floor yet; telling
            // that from a removed one is impossible, so both are reported.
            Err(error) => {
                let detail = format!("the floor of the cache is gone: {error}");
                alarms.push(Alarm::new(AlarmCode::Floor, detail));
                None
            }
        }
    }

    fn read_secrets(
        &mut self,
        pin: &RootPin,
        floors: &Option<Floors>,
        alarms: &mut Vec<Alarm>,
    ) -> Option<(TrustedKeyset, Vec<SignedKeyset>)> {
        self.secrets = match read_sealed(&self.sealer, &self.path(SECRETS)) {
            Ok(secrets) => secrets,
            Err(SealedFileError::Missing) => return None,
            Err(error) => {
                let detail = format!("the keysets of the cache are unreadable: {error}");
                alarms.push(Alarm::new(AlarmCode::Cache, detail));
                return None;
            }
        };
        let chain: Vec<SignedKeyset> = self
            .secrets
            .keysets
            .iter()
            .map(StoredKeyset::restore)
            .collect();
        if chain.is_empty() {
            return None;
        }
        let floor = floors.as_ref().map(Floors::keyset).unwrap_or_default();
        match TrustedKeyset::establish(pin, &chain) {
            Ok(keyset) if keyset.keyset().position() >= floor => Some((keyset, chain)),
            Ok(_) => {
                let detail = "the keysets of the cache are older than those trusted before";
                alarms.push(Alarm::new(AlarmCode::Keyset, detail));
                None
            }
            Err(error) => {
                alarms.push(error.into());
                None
            }
        }
    }

    /// Slots that verify, the pointed-to one first.
    fn read_slots(
        &self,
        trust: &TrustedKeyset,
        alarms: &mut Vec<Alarm>,
    ) -> Vec<(usize, LoadedSlot)> {
        let pointed = fs::read_to_string(self.path(POINTER)).unwrap_or_default();
        let first = usize::from(pointed.trim() == SLOTS[1]);
        let mut slots = Vec::new();
        for index in [first, 1 - first] {
            let name = SLOTS[index];
            match load_slot(&self.path(name), &self.sealer, trust, &self.probation) {
                Ok(None) => {}
                Ok(Some(slot)) => {
                    alarms.extend(slot.tail.as_ref().and_then(|error| alarm_of(error, name)));
                    slots.push((index, slot));
                }
                // The slot not pointed to may be half-written after a crash.
                Err(error) => alarms.extend(alarm_of(&error, name)),
            }
        }
        slots
    }

    /// Takes the newest slot of the view that was active last; it is served only if the floor admits it.
    fn choose(
        &mut self,
        slots: Vec<(usize, LoadedSlot)>,
        floors: &Option<Floors>,
        boot: &mut Boot,
    ) {
        let servable = |slot: &LoadedSlot| {
            let manifest = slot.view.manifest();
            let floors = floors.as_ref();
            floors.is_none_or(|floors| floors.admits(&manifest.view_id, &manifest.position()))
        };
        let bases = slots.iter().filter_map(|(_, slot)| slot.proven.clone());
        let base = bases.max_by_key(|base| {
            let position = base.manifest().position();
            (position.epoch, position.revision)
        });
        // Revisions of different views say nothing of each other: which one was active last does.
        let last_active = |slot: &LoadedSlot| {
            let mut views = floors.iter().flat_map(Floors::views);
            views.position(|(view_id, _)| view_id == slot.view.manifest().view_id)
        };
        let best = slots
            .into_iter()
            .enumerate()
            .max_by(|(rank_a, (_, a)), (rank_b, (_, b))| {
                let key = |slot: &LoadedSlot, rank: usize| {
                    let position = slot.view.manifest().position();
                    let same_view_order = (position.epoch, position.revision);
                    let order = (last_active(slot), same_view_order);
                    (servable(slot), order, std::cmp::Reverse(rank))
                };
                key(a, *rank_a).cmp(&key(b, *rank_b))
            });
        let Some((_, (index, slot))) = best else {
            if floors
                .as_ref()
                .is_some_and(|floors| floors.views().next().is_some())
            {
                // A cut-off slot alone is no alarm; that nothing else is left of what was active is one.
                let detail = "nothing intact is left of what was active; waiting for a node";
                boot.alarms.push(Alarm::new(AlarmCode::Cache, detail));
            }
            return;
        };
        boot.is_servable = servable(&slot);
        if !boot.is_servable {
            let detail = "every intact slot is older than what was active; waiting for a node";
            boot.alarms.push(Alarm::new(AlarmCode::Cache, detail));
        }
        let manifest = slot.view.manifest();
        self.current = Some(CurrentSlot {
            index,
            id: slot.slot_id,
            root: manifest.root,
            view_id: manifest.view_id.clone(),
            key_id: manifest.key_id.clone(),
            records: slot.records,
            full_bytes: manifest.bytes,
            delta_bytes: 0,
            is_appendable: slot.tail.is_none(),
        });
        if boot.is_servable {
            let (withholding, alarm) = self.probation.judge(&slot.view, base.as_ref());
            boot.withholding = withholding;
            boot.alarms.extend(alarm);
            // Without them those objects are missing, which was told before.
            let spares = read_sealed::<Spares>(&self.sealer, &self.path(SPARES));
            boot.spares = spares.unwrap_or_default().of(&slot.view);
        }
        boot.held = Some(Arc::new(slot.view));
        boot.signed = Some(slot.signed);
    }
}
