//! To be written.

use std::sync::Arc;

use crate::{
    provider::Provider,
    settings::{ProviderSettings, SettingError},
};

pub(super) fn build(_settings: &ProviderSettings) -> Result<Arc<dyn Provider>, SettingError> {
    Err(SettingError::new("type", "not supported"))
}
