//! The chain of trust: pinned roots → keyset → manifest.

use bytes::Bytes;

use crate::{
    DEBUG_REQUEST_CONTEXT, DebugRequest, Hash, Keyset, KeysetError, MANIFEST_CONTEXT, Manifest,
    OnlineKey, Position, RootPin, SignedDebugRequest, SignedKeyset, SignedManifest,
    VerifiedDebugRequest, VerifiedManifest, VerifyError, manifest::FORMAT, signature::is_valid,
};

/// A keyset that follows from the pinned roots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustedKeyset {
    keyset: Keyset,
    bytes: Bytes,
}

impl TrustedKeyset {
    /// Establishes trust from pinned roots: the first keyset must have exactly those roots and be
    /// signed by enough of them. Later ones are checked as in [`TrustedKeyset::advance`].
    ///
    /// # Errors
    /// Fails if the chain is empty or invalid.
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

    /// Advances along a chain. Keysets [older](crate::KeysetPosition) than the trusted one are
    /// skipped. Each other one must be signed by enough of the previous roots and enough of its
    /// own. A version may be missing, or repeat in a higher epoch, only while the roots are
    /// unchanged: an attacker who could forge that could also forge the next version.
    ///
    /// # Errors
    /// Fails if the chain is invalid; this keyset is unchanged.
    pub fn advance(&self, chain: &[SignedKeyset]) -> Result<TrustedKeyset, KeysetError> {
        let mut trusted = self.clone();
        for signed in chain {
            let next = Keyset::decode(&signed.keyset)?;
            let (candidate, current) = (next.position(), trusted.keyset.position());
            if candidate < current || signed.keyset == trusted.bytes {
                continue;
            }
            if candidate == current {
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

    /// Returns the version.
    pub fn version(&self) -> u64 {
        self.keyset.version
    }

    /// Returns the keyset.
    pub fn keyset(&self) -> &Keyset {
        &self.keyset
    }

    /// Verifies a manifest.
    ///
    /// `min_position` is the highest position ever active. An equal position is accepted if the
    /// root is the same. `level` is the edge's version of the protocol.
    ///
    /// # Errors
    /// One variant per broken rule. The signature is verified before any content is trusted.
    pub fn verify(
        &self,
        signed: &SignedManifest,
        view_id: &str,
        min_position: Option<&Position>,
        level: u32,
    ) -> Result<VerifiedManifest, VerifyError> {
        let manifest = self.verify_signature(signed)?;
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
            // An online key alone must not be able to supersede every later manifest.
            let announced = self.keyset.epoch;
            return Err(VerifyError::UnknownEpoch {
                found: epoch,
                announced,
            });
        }
        if let Some(min_position) = min_position {
            let position = manifest.position();
            if position.is_before(min_position) {
                return Err(VerifyError::Rollback { epoch, revision });
            }
            if !min_position.is_before(&position) && position.root != min_position.root {
                return Err(VerifyError::Equivocation { epoch, revision });
            }
        }
        Ok(VerifiedManifest::new(manifest))
    }

    /// Verifies a debug request for the edge `edge_id`. `challenges` are those that the edge issued
    /// and that are still unused.
    ///
    /// # Errors
    /// One variant per broken rule. The signature is verified before any content is trusted.
    pub fn verify_debug_request(
        &self,
        signed: &SignedDebugRequest,
        edge_id: &str,
        challenges: &[Hash],
    ) -> Result<VerifiedDebugRequest, VerifyError> {
        let SignedDebugRequest {
            request,
            signature,
            key_id,
        } = signed;
        let key = self.signed_by(key_id, DEBUG_REQUEST_CONTEXT, request, signature)?;
        let request = DebugRequest::decode(request)
            .map_err(|error| VerifyError::Malformed(error.to_string()))?;
        check_not_expired(key, request.issued_ms)?;
        if request.trust_domain != self.keyset.trust_domain {
            return Err(VerifyError::WrongTrustDomain {
                found: request.trust_domain,
            });
        }
        if request.edge_id != edge_id {
            return Err(VerifyError::WrongEdge {
                found: request.edge_id,
            });
        }
        if !challenges.contains(&request.challenge) {
            return Err(VerifyError::Stale);
        }
        Ok(VerifiedDebugRequest::new(request))
    }

    /// Verifies that a valid online key signed `message` at `issued_ms` under `context`.
    ///
    /// # Errors
    /// Fails if the key is unknown, revoked or expired, or the signature is invalid.
    pub fn verify_bytes(
        &self,
        context: &[u8],
        message: &[u8],
        key_id: &str,
        signature: &[u8],
        issued_ms: u64,
    ) -> Result<(), VerifyError> {
        check_not_expired(
            self.signed_by(key_id, context, message, signature)?,
            issued_ms,
        )
    }

    /// Verifies the signature of a manifest and decodes it.
    fn verify_signature(&self, signed: &SignedManifest) -> Result<Manifest, VerifyError> {
        let SignedManifest {
            manifest,
            signature,
            key_id,
        } = signed;
        let key = self.signed_by(key_id, MANIFEST_CONTEXT, manifest, signature)?;
        let manifest = Manifest::decode(manifest)
            .map_err(|error| VerifyError::Malformed(error.to_string()))?;
        if manifest.key_id != *key_id {
            let detail = "the manifest names a key other than the one that signed it".to_owned();
            return Err(VerifyError::Malformed(detail));
        }
        check_not_expired(key, manifest.issued_ms)?;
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

/// Checks key expiry against the signed time, so that an edge with a wrong clock keeps serving.
fn check_not_expired(key: &OnlineKey, issued_ms: u64) -> Result<(), VerifyError> {
    if key.not_after_ms != 0 && issued_ms > key.not_after_ms {
        return Err(VerifyError::KeyExpired {
            key_id: key.id.clone(),
        });
    }
    Ok(())
}
