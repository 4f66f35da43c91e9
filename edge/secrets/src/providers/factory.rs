//! Builds a provider from its settings.

use std::sync::Arc;

use super::{env::EnvProvider, file::FileProvider, kubernetes, vault};
use crate::{
    provider::Provider,
    settings::{ProviderSettings, SettingError},
    store::SecretStore,
};

/// Builds a provider without contacting it. `earlier` has the providers that its credentials may refer to.
pub(crate) fn build(
    settings: &ProviderSettings,
    earlier: &SecretStore,
) -> Result<Arc<dyn Provider>, SettingError> {
    match settings.kind.to_ascii_lowercase().as_str() {
        "vault" => vault::build(settings, earlier),
        "kubernetes" => kubernetes::build(settings),
        "file" => Ok(Arc::new(FileProvider::new(settings)?)),
        "env" => Ok(Arc::new(EnvProvider::new(settings)?)),
        other => Err(SettingError::new(
            "type",
            format!("found {other:?}, expected vault, kubernetes, file or env"),
        )),
    }
}
