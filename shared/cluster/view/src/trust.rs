//! The chain of trust: pinned roots → keyset → manifest.

use bytes::Bytes;

use crate::{
    Hash, Keyset, KeysetError, MANIFEST_CONTEXT, Manifest, ORDER_CONTEXT, OnlineKey, Order,
    Position, RootPin, SignedKeyset, SignedManifest, SignedOrder, VerifiedManifest, VerifiedOrder,
    VerifyError, manifest::FORMAT, signature::is_valid,
};

/// A keyset that follows from the pinned roots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustedKeyset {
    keyset: Keyset,
    bytes: Bytes,
}

impl TrustedKeyset {
    /// Begins with pinned roots: the first keyset has exactly them and is signed by enough of them; each later one
    /// follows as in [`TrustedKeyset::advance`].
    ///
    /// # Errors
    /// When the chain is empty or does not follow.
    pub fn establish(pin: &RootPin, chain: &[SignedKeyset]) -> Result<TrustedKeyset, KeysetError> {
        let (first, rest) = chain.split_first().ok_or(KeysetError::Empty)?;
        let keyset = Keyset::decode(&first.keyset)?;
        if keyset.pin() != *pin {
            return Err(KeysetError::NotPinned);
        }
        keyset.check_signed(first, keyset.version, "new")?;
        TrustedKeyset {
            keyset,
            bytes: first.keyset.clone(),
        }
        .advance(rest)
    }

    /// Follows a chain to its end. What is [older](crate::KeysetPosition) than the trusted one is skipped; each of the
    /// others is signed by enough roots of the one before and by enough of its own. A version may be missing, or be there
    /// again in a higher epoch, only while the roots stay the same: whoever could forge that could forge the next version
    /// as well.
    ///
    /// # Errors
    /// When the chain does not follow; this keyset stays as it is.
    pub fn advance(&self, chain: &[SignedKeyset]) -> Result<TrustedKeyset, KeysetError> {
        let mut trusted = self.clone();
        for signed in chain {
            let next = Keyset::decode(&signed.keyset)?;
            let (given, known) = (next.position(), trusted.keyset.position());
            if given < known || signed.keyset == trusted.bytes {
                continue;
            }
            if given == known {
                let version = next.version;
                return Err(KeysetError::Fork { version });
            }
            trusted.check_successor(&next, signed)?;
            trusted = TrustedKeyset {
                keyset: next,
                bytes: signed.keyset.clone(),
            };
        }
        Ok(trusted)
    }

    /// Gives the version.
    pub fn version(&self) -> u64 {
        self.keyset.version
    }

    /// Gives the keyset.
    pub fn keyset(&self) -> &Keyset {
        &self.keyset
    }

    /// Accepts a manifest, or says why not.
    ///
    /// `floor` is the position below which nothing may go: the highest one ever active. An equal position is fine with
    /// the same root. `level` is the feature level of the edge.
    ///
    /// # Errors
    /// One variant per broken rule; signatures are checked before anything the manifest says is believed.
    pub fn verify(
        &self,
        signed: &SignedManifest,
        view_id: &str,
        floor: Option<&Position>,
        level: u32,
    ) -> Result<VerifiedManifest, VerifyError> {
        let manifest = self.authentic(signed)?;
        if manifest.trust_domain != self.keyset.trust_domain {
            return Err(VerifyError::WrongTrustDomain {
                found: manifest.trust_domain,
            });
        }
        if manifest.view_id != view_id {
            return Err(VerifyError::WrongView {
                found: manifest.view_id,
            });
        }
        if manifest.format != FORMAT || manifest.min_edge_level > level {
            let (format, level) = (manifest.format, manifest.min_edge_level);
            return Err(VerifyError::Incompatible { format, level });
        }
        let (epoch, revision) = (manifest.epoch, manifest.revision);
        if epoch > self.keyset.epoch {
            // An online key alone must not be able to outbid every later manifest.
            let announced = self.keyset.epoch;
            return Err(VerifyError::UnknownEpoch {
                found: epoch,
                announced,
            });
        }
        if let Some(floor) = floor {
            let position = manifest.position();
            if position.is_before(floor) {
                return Err(VerifyError::Rollback { epoch, revision });
            }
            if !floor.is_before(&position) && position.root != floor.root {
                return Err(VerifyError::Equivocation { epoch, revision });
            }
        }
        Ok(VerifiedManifest::new(manifest))
    }

    /// Accepts an order for the edge `edge_id`, or says why not. `open` are the challenges that the edge gave out and
    /// that nobody has used.
    ///
    /// # Errors
    /// One variant per broken rule; signatures are checked before anything the order says is believed.
    pub fn verify_order(
        &self,
        signed: &SignedOrder,
        edge_id: &str,
        open: &[Hash],
    ) -> Result<VerifiedOrder, VerifyError> {
        let SignedOrder {
            order,
            signature,
            key_id,
        } = signed;
        let key = self.signed_by(key_id, ORDER_CONTEXT, order, signature)?;
        let order =
            Order::decode(order).map_err(|error| VerifyError::Malformed(error.to_string()))?;
        in_force(key, order.issued_ms)?;
        if order.trust_domain != self.keyset.trust_domain {
            return Err(VerifyError::WrongTrustDomain {
                found: order.trust_domain,
            });
        }
        if order.edge_id != edge_id {
            return Err(VerifyError::WrongEdge {
                found: order.edge_id,
            });
        }
        if !open.contains(&order.challenge) {
            return Err(VerifyError::Stale);
        }
        Ok(VerifiedOrder::new(order))
    }

    /// Checks that an online key in force signed `message` at `issued_ms`, for a `context` of its own.
    ///
    /// # Errors
    /// When the key is unknown, revoked or ended, or the signature does not fit.
    pub fn verify_bytes(
        &self,
        context: &[u8],
        message: &[u8],
        key_id: &str,
        signature: &[u8],
        issued_ms: u64,
    ) -> Result<(), VerifyError> {
        in_force(
            self.signed_by(key_id, context, message, signature)?,
            issued_ms,
        )
    }

    /// Checks that an online key in force signed these bytes.
    fn authentic(&self, signed: &SignedManifest) -> Result<Manifest, VerifyError> {
        let SignedManifest {
            manifest,
            signature,
            key_id,
        } = signed;
        let key = self.signed_by(key_id, MANIFEST_CONTEXT, manifest, signature)?;
        let manifest = Manifest::decode(manifest)
            .map_err(|error| VerifyError::Malformed(error.to_string()))?;
        if manifest.key_id != *key_id {
            let detail = "the manifest names another key than signed it".to_owned();
            return Err(VerifyError::Malformed(detail));
        }
        in_force(key, manifest.issued_ms)?;
        Ok(manifest)
    }

    /// The online key that signed `message`.
    fn signed_by(
        &self,
        key_id: &str,
        context: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<&OnlineKey, VerifyError> {
        let named = || key_id.to_owned();
        if self.keyset.revoked.iter().any(|revoked| revoked == key_id) {
            return Err(VerifyError::Revoked { key_id: named() });
        }
        let key = self.keyset.online_keys.iter().find(|key| key.id == key_id);
        let key = key.ok_or_else(|| VerifyError::UnknownKey { key_id: named() })?;
        if !is_valid(&key.public_key, context, message, signature) {
            return Err(VerifyError::Signature);
        }
        Ok(key)
    }

    fn check_successor(&self, next: &Keyset, signed: &SignedKeyset) -> Result<(), KeysetError> {
        let trusted = &self.keyset;
        let is_next = trusted.version.checked_add(1) == Some(next.version);
        if !is_next && next.pin() != trusted.pin() {
            let (trusted, found) = (trusted.version, next.version);
            return Err(KeysetError::OutOfSequence { trusted, found });
        }
        if next.trust_domain != trusted.trust_domain {
            return Err(KeysetError::WrongTrustDomain {
                found: next.trust_domain.clone(),
            });
        }
        trusted.check_signed(signed, next.version, "previous")?;
        next.check_signed(signed, next.version, "new")
    }
}

/// Compared with what the signed bytes say themselves: an edge with a wrong clock goes on serving.
fn in_force(key: &OnlineKey, issued_ms: u64) -> Result<(), VerifyError> {
    if key.not_after_ms != 0 && issued_ms > key.not_after_ms {
        return Err(VerifyError::KeyExpired {
            key_id: key.id.clone(),
        });
    }
    Ok(())
}
