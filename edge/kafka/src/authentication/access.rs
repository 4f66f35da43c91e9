//! Who may connect to one API.

use std::sync::Arc;

use tidegate_edge_core::{
    compile::Terms,
    plan::{ApiKeyHasher, ApiSubscriptions, Security, SecurityChain},
};
use tidegate_model::Secret;
use tidegate_policy::ApiFacts;
use tidegate_sasl::{Mechanism, accounts::Accounts, scram::Hash};

use super::accounts::ApiAccounts;

/// How clients prove that they have an API key.
const OF_KEYS: &[Mechanism] = &[
    Mechanism::Plain,
    Mechanism::Scram(Hash::Sha256),
    Mechanism::Scram(Hash::Sha512),
];

/// What API keys of an environment are recognised by.
#[derive(Debug)]
pub(crate) struct ApiKeys {
    pepper: Secret<Vec<u8>>,
    pub(super) hasher: ApiKeyHasher,
    pub(super) accounts: Accounts,
}

impl ApiKeys {
    /// Prepares the pepper of the environment.
    pub(crate) fn new(pepper: &[u8]) -> Self {
        Self {
            pepper: Secret::new(pepper.to_vec()),
            hasher: ApiKeyHasher::new(pepper),
            accounts: Accounts::new(pepper),
        }
    }
}

/// The plans of an API and the subscriptions to it, as they are now.
#[derive(Debug)]
pub(crate) struct Access {
    terms: Arc<Terms>,
    pub(crate) subscriptions: Arc<ApiSubscriptions>,
    pub(super) keys: Arc<ApiKeys>,
    pub(super) accounts: Arc<ApiAccounts>,
    mechanisms: Box<[Mechanism]>,
    is_delegated: bool,
}

impl Access {
    /// Joins plans and subscriptions, taking over what `known` has made of the same subscriptions. `is_delegated` says that
    /// clients log in to the brokers.
    pub(crate) fn new(
        terms: Arc<Terms>,
        subscriptions: Arc<ApiSubscriptions>,
        keys: &Arc<ApiKeys>,
        known: Option<&Self>,
        is_delegated: bool,
    ) -> Self {
        let is_same = |known: &&Self| {
            let is_same_pepper = known.keys.pepper == keys.pepper;
            Arc::ptr_eq(&known.subscriptions, &subscriptions) && is_same_pepper
        };
        let accounts = match known.filter(is_same) {
            Some(known) => Arc::clone(&known.accounts),
            None => Arc::new(ApiAccounts::open(&subscriptions, &keys.accounts)),
        };
        let mechanisms = if is_delegated {
            Mechanism::ALL.into()
        } else {
            mechanisms(&terms.security)
        };
        Self {
            mechanisms,
            is_delegated,
            terms,
            subscriptions,
            keys: Arc::clone(keys),
            accounts,
        }
    }

    /// Whether brokers decide who clients are.
    pub(crate) fn is_delegated(&self) -> bool {
        self.is_delegated
    }

    /// What clients may authenticate by; empty if nobody asks them to.
    pub(crate) fn mechanisms(&self) -> &[Mechanism] {
        &self.mechanisms
    }

    pub(crate) fn facts(&self) -> &Arc<ApiFacts> {
        &self.terms.facts
    }

    pub(crate) fn plans(&self) -> &SecurityChain {
        &self.terms.security
    }
}

fn mechanisms(plans: &SecurityChain) -> Box<[Mechanism]> {
    let mut mechanisms: Vec<Mechanism> = Vec::new();
    for plan in plans.plans() {
        let offered = match plan.security {
            Security::ApiKey(_) => OF_KEYS,
            Security::Jwt(_) | Security::OAuth2(_) => &[Mechanism::OAuthBearer],
            Security::KeyLess | Security::Mtls => &[],
        };
        mechanisms.extend(offered);
    }
    mechanisms.sort_unstable();
    mechanisms.dedup();
    mechanisms.into()
}
