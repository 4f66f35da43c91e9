//! Binds an endpoint's ID to its API, caller and endpoint. The client keeps all of that, so edges store nothing.
//!
//! A signed ID is `ID_tg_HEX(shared)BASE64URL(endpoint, model, tokens, MAC)`. Clients store it, so its form must not change.

use aws_lc_rs::{constant_time::verify_slices_are_equal, hmac};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use tidegate_edge_core::{balance::stable_hash, plan::CompiledPlan};
use tidegate_expression::{Text, Value};
use tidegate_llm::{ID_SEPARATOR, SIGNATURE_CHARS, split_signed_id};
use tidegate_policies::access::mtls::certificate_names;
use tidegate_policy::{Exchange, Principal, SessionKey};

use super::worker_snapshot::Route;

const MAC_BYTES: usize = 24;
const DIGEST_CHARS: usize = 16;
const PREFIX_BYTES_MAX: usize = 16;

/// What a signed ID says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct SignedId {
    /// The ID as its endpoint knows it.
    pub(super) id: String,
    /// The stable hash of the endpoint's name.
    pub(super) endpoint: u64,
    /// The stable hash of a model's name, and the tokens of the stored conversation. The hash is inverted if they
    /// are only an upper bound.
    pub(super) size: Option<(u64, u64)>,
    /// The digests of the shared objects that it depends on.
    pub(super) shared: Vec<u64>,
}

impl SignedId {
    /// Returns the size of the conversation, unless it was counted by another model, whose tokenizer may differ.
    pub(super) fn tokens_for(&self, model: &str) -> Option<u64> {
        let (counted_by, tokens) = self.size?;
        (counted_by == stable_hash(model)).then_some(tokens)
    }

    /// Returns the `size` of a conversation that has at most `tokens`.
    pub(super) fn bounded_size(model: &str, tokens: u64) -> (u64, u64) {
        (!stable_hash(model), tokens)
    }

    /// Returns that upper bound, unless it is another model's.
    pub(super) fn tokens_max_for(&self, model: &str) -> Option<u64> {
        let (_, tokens) = self.size?;
        (self.size == Some(Self::bounded_size(model, tokens))).then_some(tokens)
    }
}

/// Signs and verifies one kind of ID for one caller of one API.
#[derive(Clone)]
pub(super) struct IdSigner {
    key: SessionKey,
    purpose: &'static str,
    api: String,
    caller: String,
}

impl IdSigner {
    /// Returns `None` if the edge has no session key.
    pub(super) fn new(purpose: &'static str, route: &Route<'_>, caller: &str) -> Option<Self> {
        Some(Self {
            key: route.info.session_key?,
            purpose,
            api: route.info.id.as_str().to_owned(),
            caller: caller.to_owned(),
        })
    }

    pub(super) fn sign(&self, id: &SignedId) -> String {
        self.sign_with(self.key.current(), id)
    }

    fn sign_with(&self, key: &[u8; 32], id: &SignedId) -> String {
        let (model, tokens) = id.size.unwrap_or_default();
        let digests = id.shared.iter().map(|digest| format!("{digest:016x}"));
        let shared: String = digests.collect();
        let mut signature = [id.endpoint, model, tokens].map(u64::to_be_bytes).concat();
        let mac = self.mac(
            key,
            &id.id,
            &[signature.as_slice(), shared.as_bytes()].concat(),
        );
        signature.extend_from_slice(&mac.as_ref()[..MAC_BYTES]);
        format!(
            "{}{ID_SEPARATOR}{shared}{}",
            id.id,
            URL_SAFE_NO_PAD.encode(signature)
        )
    }

    /// Returns an ID that stands for `id` in the calls of this caller alone. It keeps a prefix such as `msg_`, which providers check.
    pub(super) fn pseudonym(&self, id: &str) -> String {
        let prefix = id
            .find('_')
            .filter(|end| *end < PREFIX_BYTES_MAX)
            .map_or("", |end| &id[..=end]);
        let mac = self.mac(self.key.current(), id, &[]);
        let number = u128::from_be_bytes(std::array::from_fn(|index| mac.as_ref()[index]));
        format!("{prefix}{number:032x}")
    }

    fn mac(&self, key: &[u8; 32], id: &str, fields: &[u8]) -> hmac::Tag {
        let mut mac = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
        for part in [self.purpose, &self.api, &self.caller, id] {
            mac.update(&(part.len() as u64).to_be_bytes());
            mac.update(part.as_bytes());
        }
        mac.update(fields);
        mac.sign()
    }

    /// Returns `None` unless `text` is exactly what [`Self::sign`] returns with an accepted key.
    pub(super) fn verify(&self, text: &str) -> Option<SignedId> {
        let (id, signature) = split_signed_id(text)?;
        let (shared, signature) = signature.split_at_checked(signature.len() - SIGNATURE_CHARS)?;
        let digest = |at: usize| u64::from_str_radix(shared.get(at..at + DIGEST_CHARS)?, 16).ok();
        let digests = (0..shared.len()).step_by(DIGEST_CHARS).map(digest);
        let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
        let field = |index: usize| {
            Some(u64::from_be_bytes(
                *signature.get(index * 8..)?.first_chunk()?,
            ))
        };
        let claimed = SignedId {
            id: id.to_owned(),
            endpoint: field(0)?,
            size: field(1).zip(field(2)).filter(|size| *size != (0, 0)),
            shared: digests.collect::<Option<_>>()?,
        };
        let is_valid = self.key.accepted().any(|key| {
            verify_slices_are_equal(self.sign_with(key, &claimed).as_bytes(), text.as_bytes())
                .is_ok()
        });
        is_valid.then_some(claimed)
    }
}

/// Returns whom the plan has identified. The address of an anonymous client may change between its requests.
pub(super) fn caller(exchange: &Exchange, plan: &CompiledPlan) -> String {
    let is_identified = !plan.security.is_anonymous();
    let subscription = exchange.subscription.as_ref().filter(|_| is_identified);
    let user = exchange
        .attributes
        .get_platform("user")
        .and_then(Value::to_text);
    [
        subscription.map_or("", |subscription| &subscription.id),
        user.as_deref().unwrap_or_default(),
    ]
    .join("\n")
}

/// Returns the [`caller`] with the issuer of its JWT, within which alone the name of a user is unique.
pub(super) fn owner(exchange: &Exchange, plan: &CompiledPlan) -> String {
    let issuers = exchange.caller().filter_map(|principal| match principal {
        Principal::Claims(claims) => claims.get("iss").and_then(Value::to_text),
        _ => None,
    });
    let issuer = issuers.last();
    let issuer = issuer.as_deref().unwrap_or_default();
    format!("{}\n{issuer}{}", issuer.len(), caller(exchange, plan))
}

/// Adds the names that steps have established to the plan's [`owner`]. They outlast the renewal of a token or certificate.
pub(super) fn owner_after_steps(owner: &str, exchange: &Exchange) -> String {
    // A user may have several devices, or call through several proxies.
    let has_user = exchange
        .caller()
        .any(|principal| matches!(principal, Principal::User(_)));
    let names = exchange.caller().filter_map(|principal| match principal {
        Principal::Certificate(der) if !has_user => certificate_names(&der).map(Text::from),
        Principal::User(name) | Principal::KeyId(name) => Some(name),
        Principal::Claims(claims) => claims.get("iss").and_then(Value::to_text),
        _ => None,
    });
    let framed = |name: &str| format!("{}\n{name}", name.len());
    names.fold(framed(owner), |all, name| all + framed(&name).as_str())
}

#[cfg(test)]
mod tests {
    use super::{IdSigner, SessionKey, SignedId};

    const SIGNED: &str = "resp_1_tg_0000000000000005AAAAAAAAAAIAAAAAAAAAAwAAAAAAAAAEAiYCKVmK_IHiP36dWhGtVmoGK44-brjf";

    fn signer(key: u8, purpose: &'static str, api: &str, caller: &str) -> IdSigner {
        IdSigner {
            key: SessionKey::new([key; 32]),
            purpose,
            api: api.to_owned(),
            caller: caller.to_owned(),
        }
    }

    #[test]
    fn an_id_of_the_previous_key_is_valid_while_that_is_accepted() {
        let id = SignedId {
            id: "resp_1".to_owned(),
            ..SignedId::default()
        };
        let (old, new) = (signer(1, "p", "a", "c"), signer(2, "p", "a", "c"));
        let both = IdSigner {
            key: SessionKey::rotating([2; 32], Some([1; 32])),
            ..new.clone()
        };
        assert_eq!(both.sign(&id), new.sign(&id));
        assert!(both.verify(&old.sign(&id)).is_some() && new.verify(&old.sign(&id)).is_none());
    }

    #[test]
    fn the_form_of_an_id_is_stable() {
        let own = signer(1, "p", "a", "c");
        let mut id = SignedId {
            id: "resp_1".to_owned(),
            endpoint: 2,
            size: Some((3, 4)),
            shared: vec![5],
        };
        assert_eq!(own.sign(&id), SIGNED);
        assert_eq!(own.verify(SIGNED).as_ref(), Some(&id));
        id.size = None;
        assert_eq!(own.verify(&own.sign(&id)), Some(id));
    }

    #[test]
    fn an_id_is_valid_only_unchanged_and_for_its_signer() {
        for other in [
            signer(2, "p", "a", "c"),
            signer(1, "x", "a", "c"),
            signer(1, "p", "x", "c"),
            signer(1, "p", "a", "x"),
            signer(1, "p", "ac", ""),
        ] {
            assert_eq!(other.verify(SIGNED), None);
        }
        for (index, old) in SIGNED.char_indices() {
            let mut changed = SIGNED.to_owned();
            changed.replace_range(index..=index, if old == 'A' { "B" } else { "A" });
            assert_eq!(signer(1, "p", "a", "c").verify(&changed), None, "{changed}");
        }
    }
}
