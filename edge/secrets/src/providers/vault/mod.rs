//! To be written.

use std::sync::Arc;

use crate::{
    provider::Provider,
    settings::{ProviderSettings, SettingError},
};

pub(super) fn build(
    _settings: &ProviderSettings,
    _earlier: &crate::SecretStore,
) -> Result<Arc<dyn Provider>, SettingError> {
    Err(SettingError::new("type", "not supported"))
}
