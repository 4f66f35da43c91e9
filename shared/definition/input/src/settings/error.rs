//! An error in a settings file, with its position.

/// A settings file error. It never includes a value, which may be a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{message}", location.as_ref().map(|at| format!("{at}: ")).unwrap_or_default())]
pub struct SettingsError {
    /// The key, or the line and column of a syntax error.
    pub(super) location: Option<String>,
    pub(super) message: String,
}

impl SettingsError {
    pub(super) fn at(mut self, key: &str) -> Self {
        self.location = Some(match self.location {
            Some(index) if index.starts_with('[') => format!("{key}{index}"),
            Some(inner) => format!("{key}.{inner}"),
            None => key.to_owned(),
        });
        self
    }
}

impl serde::de::Error for SettingsError {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        Self {
            location: None,
            message: message.to_string(),
        }
    }

    fn unknown_field(key: &str, known: &'static [&'static str]) -> Self {
        let normalized = key.to_lowercase().replace('_', "-");
        let distances = known
            .iter()
            .map(|name| (strsim::damerau_levenshtein(&normalized, name), name));
        Self::custom(match distances.min() {
            Some((..=2, name)) => format!("unknown setting; did you mean {name}?"),
            _ => "unknown setting; --help lists all".to_owned(),
        })
    }
}
