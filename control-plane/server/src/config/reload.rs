//! Replaces the credentials and CAs with which a running node calls other services.

use std::path::Path;

use tidegate_control_analytics::{Backend, OpenSearchSettings, Settings};

use super::{
    access::read_oidc, analytics, error::ConfigError, load::merge, notifications, raw::RawConfig,
    settings::Config,
};

impl Config {
    /// Reads `file`, and the files that the settings name, again. The result applies to all clones. A service with invalid
    /// settings keeps its previous ones, and the error is logged.
    pub(crate) fn reload(&self, flags: &RawConfig, file: Option<&Path>) {
        let outcomes = match merge(flags.clone(), file) {
            Ok(raw) => vec![
                self.reload_oidc(&raw),
                self.reload_smtp(&raw),
                self.reload_analytics(&raw),
            ],
            Err(error) => vec![Err(error)],
        };
        let errors: Vec<_> = outcomes.into_iter().filter_map(Result::err).collect();
        for error in &errors {
            let error = error as &dyn std::error::Error;
            tracing::error!(error, "cannot reload; the previous values stay in use");
        }
        tracing::info!(
            errors = errors.len(),
            "reload of credentials finished; other settings need a restart"
        );
    }

    fn reload_oidc(&self, raw: &RawConfig) -> Result<(), ConfigError> {
        let new = raw.oidc.clone().map(read_oidc).transpose()?;
        update(
            "oidc",
            self.access.oidc.as_ref(),
            new.as_ref(),
            |old, new| {
                let is_same = old
                    .provider
                    .current()
                    .is_same_client(&new.provider.current());
                if is_same {
                    old.provider.replace_with(&new.provider);
                }
                is_same
            },
        )
    }

    fn reload_smtp(&self, raw: &RawConfig) -> Result<(), ConfigError> {
        let new = notifications::settings(raw)?.smtp;
        update(
            "smtp-url",
            self.notifications.smtp.as_ref(),
            new.as_ref(),
            tidegate_control_notify::Smtp::reload,
        )
    }

    fn reload_analytics(&self, raw: &RawConfig) -> Result<(), ConfigError> {
        let new = analytics::settings(raw)?;
        let [old, new] =
            [&self.analytics, &new].map(|settings| settings.as_ref().and_then(search_engine));
        update("analytics-store", old, new, OpenSearchSettings::reload)
    }
}

fn search_engine(settings: &Settings) -> Option<&OpenSearchSettings> {
    match &settings.backend {
        Backend::OpenSearch(search) => Some(search),
        Backend::Embedded => None,
    }
}

/// Fails if the service was added or removed, or if `reload` rejects it as another one.
fn update<T>(
    setting: &'static str,
    old: Option<&T>,
    new: Option<&T>,
    reload: fn(&T, &T) -> bool,
) -> Result<(), ConfigError> {
    match (old, new) {
        (None, None) => Ok(()),
        (Some(old), Some(new)) if reload(old, new) => Ok(()),
        _ => Err(ConfigError::Invalid {
            setting,
            reason: "a change of more than credentials and CAs needs a restart".to_owned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn each_service_takes_valid_credentials_and_otherwise_keeps_its_own() {
        let directory = tempfile::tempdir().unwrap();
        let [file, secret, ca] =
            ["control.toml", "secret", "ca.pem"].map(|name| directory.path().join(name));
        let flags = RawConfig::default();
        let write = |host: &str, password: &str| {
            let generated = rcgen::generate_simple_self_signed([host.to_owned()]).unwrap();
            fs::write(&ca, generated.cert.pem()).unwrap();
            fs::write(&secret, password).unwrap();
            let (ca, secret) = (ca.display(), secret.display());
            let text = format!(
                "smtp-url = 'smtps://a:{password}@{host}'
                 smtp-from = 'a@mail.test'
                 smtp-ca-file = '{ca}'
                 analytics-store = 'https://a:{password}@{host}'
                 analytics-ca-file = '{ca}'
                 [oidc]
                 issuer = 'https://{host}'
                 client-id = 'a'
                 allow = []
                 client-secret-file = '{secret}'
                 ca-file = '{ca}'"
            );
            fs::write(&file, text).unwrap();
            Config::validate(&merge(flags.clone(), Some(file.as_path())).unwrap()).unwrap()
        };
        let signalled = write("a.test", "first");
        let running = signalled.clone();
        let reloads_to = |expected: &Config| {
            signalled.reload(&flags, Some(file.as_path()));
            [
                running.access == expected.access,
                running.notifications == expected.notifications,
                running.analytics == expected.analytics,
            ]
        };
        let second = write("a.test", "second");
        assert_eq!(reloads_to(&second), [true; 3]);
        write("b.test", "other");
        assert_eq!(reloads_to(&second), [true; 3]);
        for broken in [&ca, &file] {
            write("a.test", "third");
            fs::write(broken, "half a file").unwrap();
            assert_eq!(reloads_to(&second), [true; 3]);
        }
        let fourth = write("a.test", "fourth");
        fs::remove_file(&secret).unwrap();
        assert_eq!(reloads_to(&fourth), [false, true, true]);
    }
}
