//! What an edge proves its identity with, and where that comes from.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use tidegate_secret::{SECRET_BYTES_MAX, SecretRef};
use zeroize::Zeroizing;

use crate::{
    provider::ReadError,
    providers::content,
    settings::SettingError,
    store::{SecretStore, Subscription},
};

pub(super) type Text = Zeroizing<String>;

/// One value of a login.
pub(super) struct Credential {
    /// Its setting, such as `auth.token`.
    field: String,
    source: Source,
}

enum Source {
    Text(Text),
    File(PathBuf),
    Reference(Subscription, SecretRef),
}

impl Credential {
    /// Takes the setting `name`: the value itself, or a reference to a provider of `earlier`.
    pub(super) fn text(
        name: &str,
        text: &str,
        earlier: &SecretStore,
    ) -> Result<Self, SettingError> {
        let field = format!("auth.{name}");
        let invalid = |problem: String| SettingError::new(&field, problem);
        let source = match SecretRef::from_setting(text) {
            None if text.is_empty() => return Err(invalid("must not be empty".to_owned())),
            None => Source::Text(Zeroizing::new(text.to_owned())),
            Some(Err(expected)) => return Err(invalid(format!("expected {expected}"))),
            Some(Ok(reference)) => {
                let unknown = |error| invalid(format!("{error} before this one"));
                let subscription = earlier.subscribe(&reference.path).map_err(unknown)?;
                Source::Reference(subscription, reference)
            }
        };
        Ok(Self { field, source })
    }

    /// Takes the setting `name`. The file need not exist yet: an agent may write it later.
    pub(super) fn file(name: &str, file: &Path) -> Self {
        Self {
            field: format!("auth.{name}"),
            source: Source::File(file.to_owned()),
        }
    }

    /// Returns the current value.
    pub(super) async fn load(&self) -> Result<Text, ReadError> {
        let field = self.field.clone();
        match &self.source {
            Source::Text(text) => Ok(text.clone()),
            Source::File(file) => {
                let file = file.clone();
                blocking(move || read_file(&file).map_err(|error| format!("{field}: {error}")))
                    .await
            }
            Source::Reference(subscription, reference) => {
                let key = reference.key_or_default();
                let failed =
                    |error| ReadError::Unavailable(format!("{field}: {reference}: {error}"));
                let data = subscription.wait_for(key).await.map_err(failed)?;
                Ok(Zeroizing::new(data.get(key).unwrap_or_default().to_owned()))
            }
        }
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.field)
    }
}

/// Reads a text file that is not empty.
pub(super) fn read_file(file: &Path) -> Result<Text, String> {
    let content = tidegate_input::read_bytes(file, SECRET_BYTES_MAX);
    let content = Zeroizing::new(content.map_err(|error| error.to_string())?);
    match str::from_utf8(&content::normalized(&content)) {
        Ok("") => Err(format!("{} is empty", file.display())),
        Ok(text) => Ok(Zeroizing::new(text.to_owned())),
        Err(_) => Err(format!("{} is not text", file.display())),
    }
}

/// Runs file I/O off the runtime's threads.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, ReadError> {
    let result = tokio::task::spawn_blocking(work).await;
    let result = result.unwrap_or_else(|error| Err(error.to_string()));
    result.map_err(ReadError::Unavailable)
}
