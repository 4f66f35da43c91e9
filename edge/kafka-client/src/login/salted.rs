//! Cache of SCRAM salted passwords. Each is derived once for all connections, off the serving
//! thread.

use std::{collections::HashMap, sync::Arc};

use ahash::RandomState;
use parking_lot::Mutex;
use tidegate_policy::{OffloadError, Services};
use tidegate_sasl::scram::{SaltParams, SaltedPassword};
use tokio::sync::OnceCell;

/// Maximum number of cached passwords; beyond it they are derived again.
const PASSWORDS_MAX: usize = 1024;

/// The salted passwords of one endpoint.
#[derive(Debug, Default)]
pub struct SaltedPasswords(Mutex<Cache>);

type Cache = HashMap<SaltParams, Arc<OnceCell<SaltedPassword>>, RandomState>;

impl SaltedPasswords {
    /// Returns the password derived from `salting`; concurrent callers share one derivation.
    pub(super) async fn get_or_derive(
        &self,
        salting: &SaltParams,
        services: &Services,
    ) -> Result<SaltedPassword, OffloadError> {
        let cell = {
            let mut cache = self.0.lock();
            if cache.len() >= PASSWORDS_MAX && !cache.contains_key(salting) {
                cache.clear();
            }
            Arc::clone(cache.entry(salting.clone()).or_default())
        };
        let derive = || {
            let salting = salting.clone();
            services.compute(move || salting.derive())
        };
        cell.get_or_try_init(derive).await.cloned()
    }
}
