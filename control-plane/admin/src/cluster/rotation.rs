//! New keys for the cluster while it runs: the next certificate authority, and the next key that signs views.

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use prost::Message as _;
use tidegate_control_auth::{
    join::GRACE_LIVES,
    keys::{AUTHORITY_LIFE, KeyHolder, SigningKeys, keysets, signing_key_id},
    tls::Tls,
};
use tidegate_identity::Authority;
use tidegate_proto::admin::v1::RotateSigningKeyResponse;
use tidegate_state::{
    AuthorityRecord, ManifestRecord, ResourceKind, SigningKeyRecord, StateReader, key,
    op::{PutAuthority, PutCluster, PutKeyset, PutSigningKey},
    query,
};
use tidegate_telemetry::clock::now_ms;
use tidegate_view::{Keyset, OnlineKey, RootPin, SignedKeyset, TrustedKeyset};
use time::OffsetDateTime;

use crate::{Decision, Fault};

/// How long the key before may still sign: another leader may not know of the new one yet.
const SIGNING_OVERLAP_MS: u64 = 60 * 60 * 1000;

/// How long edges are told of a key that signs no more: their caches hold what it signed.
const KNOWN_MS: u64 = 90 * 24 * 60 * 60 * 1000;

/// Makes successors of keys.
#[derive(Clone)]
pub(crate) struct Rotation {
    keys: Arc<dyn KeyHolder>,
    signing: Arc<SigningKeys>,
    tls: Tls,
}

impl std::fmt::Debug for Rotation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Rotation").finish_non_exhaustive()
    }
}

impl Rotation {
    pub(crate) fn new(keys: Arc<dyn KeyHolder>, signing: Arc<SigningKeys>, tls: Tls) -> Self {
        Self { keys, signing, tls }
    }

    /// Decides on the next certificate authority.
    ///
    /// Certificates of the one before are trusted for as long as anybody may come back with one.
    pub(super) fn authority(&self, state: &dyn StateReader) -> Result<Decision, Fault> {
        let internal = |error: &dyn std::fmt::Display| Fault::Internal(error.to_string());
        let known = query::authorities(state)?;
        let newest = known.last().ok_or_else(|| internal(&"no authority"))?;
        let number = newest.number.saturating_add(1);
        let open = |kept: &[u8]| {
            let key = self.keys.authority(kept);
            key.map_err(|error| internal(&error))
        };
        let kept = self.keys.make_authority();
        let kept = kept.map_err(|error| internal(&error))?;
        let certificate = newest.certificate.as_ref().into();
        let issuer = Authority::new(&certificate, open(&newest.key)?);
        let issuer = issuer.map_err(|error| internal(&error))?;
        let made = issuer.succeed(
            &open(&kept)?,
            self.tls.cluster(),
            number,
            OffsetDateTime::now_utc(),
            AUTHORITY_LIFE,
        );
        let made = made.map_err(|error| Fault::refused("AUTHORITY_ENDED", error.to_string()))?;
        let last = self.tls.life() * (GRACE_LIVES + 1);
        let last_ms = u64::try_from(last.whole_milliseconds()).unwrap_or(u64::MAX);
        let mut decision = Decision::default();
        let id = key::authority_id(number);
        decision.relies_on(ResourceKind::Authority, "", &id, 0);
        let op = PutAuthority {
            record: AuthorityRecord {
                number,
                certificate: Bytes::copy_from_slice(&made.certificate),
                cross_certificate: Bytes::copy_from_slice(&made.cross_certificate),
                key: kept,
                trusted_until_ms: None,
            },
            predecessor_until_ms: now_ms().saturating_add(last_ms),
        };
        decision.ops.push(op.into());
        Ok(decision)
    }

    /// Decides on the next signing key. It signs nothing before a keyset names it.
    pub(super) fn signing_key(&self, state: &dyn StateReader) -> Result<Decision, Fault> {
        let internal = |error: &dyn std::fmt::Display| Fault::Internal(error.to_string());
        let kept = self.keys.make_signer().map_err(|error| internal(&error))?;
        let signer = self.keys.signer(&kept).map_err(|error| internal(&error))?;
        let current = self.signing.current()?;
        let known = query::resources::<SigningKeyRecord>(state, "", None, query::PAGE_MAX)?;
        let forgotten = known.items.into_iter().map(|key| key.value.id);
        let forgotten = forgotten.filter(|id| id != current.key_id());
        let mut decision = Decision {
            // What the keyset needs of it.
            answer: signer.public_key().into(),
            ..Decision::default()
        };
        let op = PutSigningKey {
            record: SigningKeyRecord {
                id: signer.key_id().to_owned(),
                key: kept,
            },
            forgotten: forgotten.collect(),
        };
        decision.ops.push(op.into());
        Ok(decision)
    }

    /// The newest keyset, and the one that lets a new key sign in place of the others; at once if those are compromised.
    pub(super) fn next_keyset(
        &self,
        state: &dyn StateReader,
        public_key: &[u8],
        is_compromised: bool,
    ) -> Result<(SignedKeyset, Keyset), Fault> {
        let newest = self.signing.keyset()?;
        let newest = newest.ok_or_else(|| Fault::Internal("no keyset".to_owned()))?;
        let (previous, mut keyset) = newest;
        let next = OnlineKey {
            id: tidegate_view::key_id_of(public_key),
            public_key: public_key.to_vec(),
            not_after_ms: 0,
        };
        if is_compromised {
            return Ok((previous, keyset.after_theft(next)));
        }
        let in_use = signed_by(state)?;
        let now_ms = now_ms();
        keyset.online_keys.retain(|key| {
            let is_recent = key.not_after_ms.saturating_add(KNOWN_MS) > now_ms;
            key.not_after_ms == 0 || is_recent || in_use.contains(&key.id)
        });
        for key in &mut keyset.online_keys {
            if key.not_after_ms == 0 {
                key.not_after_ms = now_ms + SIGNING_OVERLAP_MS;
            }
        }
        keyset.online_keys.push(next);
        keyset.version += 1;
        Ok((previous, keyset))
    }

    /// Decides to publish a keyset, if the roots before it vouch for it and this cluster has its key.
    pub(super) fn keyset(
        state: &dyn StateReader,
        signed: &SignedKeyset,
    ) -> Result<Decision, Fault> {
        let wrong = |text: String| Fault::field("signed_keyset", &text);
        let chain = keysets(state, 0)?;
        let chain = chain
            .iter()
            .map(|record| SignedKeyset::decode(&record.bytes));
        let chain = chain.collect::<Result<Vec<_>, _>>();
        let chain = chain.map_err(|error| Fault::Internal(error.to_string()))?;
        let trusted = TrustedKeyset::establish(&first_pin(&chain)?, &chain);
        let trusted = trusted.map_err(|error| Fault::Internal(error.to_string()))?;
        let next = trusted.advance(std::slice::from_ref(signed));
        let next = next.map_err(|error| wrong(format!("a keyset that follows: {error}")))?;
        let keyset = next.keyset();
        if next.version() == trusted.version() {
            return Err(wrong("a newer version than the newest".to_owned()));
        }
        let id = signing_key_id(keyset).unwrap_or_default();
        if query::signing_key(state, id)?.is_none() {
            return Err(wrong("a signing key that this cluster has".to_owned()));
        }
        let response = RotateSigningKeyResponse {
            version: keyset.version,
            key_id: id.to_owned(),
        };
        let mut decision = Decision {
            answer: response.encode_to_vec().into(),
            ..Decision::default()
        };
        let op = PutKeyset {
            version: keyset.version,
            bytes: signed.encode().into(),
        };
        decision.ops.push(op.into());
        let cluster = query::cluster(state)?.map(|cluster| cluster.value);
        let cluster = cluster.filter(|cluster| cluster.epoch < keyset.epoch);
        if let Some(cluster) = cluster {
            // Every view is published anew in it, signed by the new key.
            let op = PutCluster {
                cluster_id: cluster.cluster_id,
                trust_domain: cluster.trust_domain,
                epoch: keyset.epoch,
            };
            decision.ops.push(op.into());
        }
        Ok(decision)
    }
}

fn first_pin(chain: &[SignedKeyset]) -> Result<RootPin, Fault> {
    let first = chain
        .first()
        .and_then(|first| Keyset::decode(&first.keyset).ok());
    first
        .map(|keyset| keyset.pin())
        .ok_or_else(|| Fault::Internal("the first keyset is malformed".to_owned()))
}

/// Keys that the newest manifest of some view was signed by: edges still need to know them.
fn signed_by(state: &dyn StateReader) -> Result<BTreeSet<String>, Fault> {
    let mut keys = BTreeSet::new();
    let mut after: Option<String> = None;
    loop {
        let page =
            query::resources::<ManifestRecord>(state, "", after.as_deref(), query::PAGE_MAX)?;
        keys.extend(page.items.into_iter().map(|manifest| manifest.value.key_id));
        match page.next {
            Some(next) => after = Some(next),
            None => return Ok(keys),
        }
    }
}
