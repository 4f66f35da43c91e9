//! The keysets an edge trusts, from the pinned root on.

use tidegate_view::{Keyset, KeysetPosition, RootPin, SignedKeyset, TrustedKeyset};

use super::{Alarm, AlarmCode, MinRevisions, exchange::Effect};
use crate::limits::KEYSET_CHAIN_MAX;

/// The keyset chain and the trust derived from it.
#[derive(Debug)]
pub(super) struct Trust {
    pin: RootPin,
    keyset: Option<TrustedKeyset>,
    chain: Vec<SignedKeyset>,
}

impl Trust {
    pub(super) fn new(pin: RootPin, known: Option<(TrustedKeyset, Vec<SignedKeyset>)>) -> Self {
        let (keyset, chain) =
            known.map_or((None, Vec::new()), |(keyset, chain)| (Some(keyset), chain));
        Self { pin, keyset, chain }
    }

    pub(super) fn keyset(&self) -> Option<&TrustedKeyset> {
        self.keyset.as_ref()
    }

    /// Returns the trusted version, or 0 if there is none.
    pub(super) fn version(&self) -> u64 {
        self.position().version
    }

    /// Returns the trusted position, or the lowest possible one if there is none.
    fn position(&self) -> KeysetPosition {
        let keyset = self.keyset.as_ref().map(TrustedKeyset::keyset);
        keyset.map(Keyset::position).unwrap_or_default()
    }

    /// Advances along a chain of keysets. An invalid chain changes nothing and raises an alarm.
    pub(super) fn follow(
        &mut self,
        keysets: Vec<SignedKeyset>,
        min_revisions: &mut MinRevisions,
        effects: &mut Vec<Effect>,
    ) {
        if keysets.is_empty() {
            return;
        }
        if keysets.len() > KEYSET_CHAIN_MAX {
            too_long(effects);
            return;
        }
        let followed = match &self.keyset {
            Some(keyset) => keyset.advance(&keysets),
            None => TrustedKeyset::establish(&self.pin, &keysets),
        };
        match followed {
            Ok(keyset) if keyset.keyset().position() < min_revisions.keyset() => {
                let alarm = Alarm::new(AlarmCode::Keyset, "older than a keyset trusted before");
                effects.push(Effect::Alarm(alarm));
            }
            // Nothing new: the chain must not grow by repetition.
            Ok(keyset) if keyset.keyset().position() == self.position() => {}
            Ok(keyset) => {
                let chain = self.chain_with(keysets);
                let needed = self.pin.required_suffix(&chain);
                if needed.len() > KEYSET_CHAIN_MAX {
                    too_long(effects);
                    return;
                }
                min_revisions.raise_keyset(keyset.keyset().position());
                self.keyset = Some(keyset);
                self.chain = needed.to_vec();
                effects.push(Effect::StoreKeysets(self.chain.clone()));
            }
            Err(error) => effects.push(Effect::Alarm(error.into())),
        }
    }

    /// Returns the chain extended by the keysets just verified. Skipped keysets are unverified and
    /// must not become the start of the chain.
    fn chain_with(&self, keysets: Vec<SignedKeyset>) -> Vec<SignedKeyset> {
        let (mut chain, mut newest) = (self.chain.clone(), self.position());
        for signed in keysets {
            let Some(position) = position_of(&signed).filter(|position| *position > newest) else {
                continue;
            };
            newest = position;
            // A new epoch may continue from an older version, which voids the versions after that.
            let is_before = |known: KeysetPosition| known.version < position.version;
            chain.retain(|known| position_of(known).is_some_and(is_before));
            chain.push(signed);
        }
        chain
    }
}

fn position_of(signed: &SignedKeyset) -> Option<KeysetPosition> {
    let keyset = Keyset::decode(&signed.keyset).ok()?;
    Some(keyset.position())
}

fn too_long(effects: &mut Vec<Effect>) {
    let alarm = Alarm::new(AlarmCode::Keyset, "the chain is too long");
    effects.push(Effect::Alarm(alarm));
}
