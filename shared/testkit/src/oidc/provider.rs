//! The process of a provider.

use std::{
    fs::{self, File},
    net::{SocketAddr, TcpListener},
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, ensure};
use tempfile::TempDir;

use super::{browser, commands};
use crate::{TEST_TIMEOUT, http, kafka::own_address, wait_for};

const KEYCLOAK_PATH: &str = "/realms/tidegate";

/// An OpenID provider on loopback, without TLS. It is killed on drop, or when this process ends.
#[derive(Debug)]
pub struct IdentityProvider {
    process: Child,
    address: SocketAddr,
    issuer_path: &'static str,
    directory: TempDir,
}

impl IdentityProvider {
    /// Starts the npm package `oidc-provider`. It sends the users' claims only in UserInfo responses.
    ///
    /// # Errors
    /// Fails if it cannot be installed or does not start.
    pub fn oidc_provider() -> anyhow::Result<Self> {
        Self::start("", commands::oidc_provider)
    }

    /// Starts Keycloak. It sends `groups` only in ID tokens, in no defined order.
    ///
    /// # Errors
    /// Fails if it cannot be installed or does not start.
    pub fn keycloak() -> anyhow::Result<Self> {
        Self::start(KEYCLOAK_PATH, commands::keycloak)
    }

    fn start(
        issuer_path: &'static str,
        command: fn(SocketAddr, &Path) -> anyhow::Result<Command>,
    ) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let address = TcpListener::bind((own_address(), 0))?.local_addr()?;
        let log_file = directory.path().join("log");
        let log = File::create(&log_file)?;
        let process = command(address, directory.path())?
            .current_dir(&directory)
            .stdin(Stdio::piped())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        let mut provider = Self {
            process,
            address,
            issuer_path,
            directory,
        };
        let log = || fs::read_to_string(&log_file).unwrap_or_default();
        provider.wait_until_ready().with_context(log)?;
        Ok(provider)
    }

    fn wait_until_ready(&mut self) -> anyhow::Result<()> {
        let discovery = format!("{}/.well-known/openid-configuration", self.issuer_path);
        // Keycloak takes over a minute on a busy machine.
        let exit = wait_for("the OpenID provider to respond", 3 * TEST_TIMEOUT, || {
            if let Some(status) = self.process.try_wait()? {
                return Ok(Some(Some(status)));
            }
            Ok((http::get(self.address, &discovery)?.status == 200).then_some(None))
        })?;
        ensure!(exit.is_none(), "the OpenID provider exited: {exit:?}");
        Ok(())
    }

    /// Returns its issuer URL.
    #[must_use]
    pub fn issuer(&self) -> String {
        format!("http://{}{}", self.address, self.issuer_path)
    }

    /// Sets the groups of a user for later logins, and creates the user if it is missing.
    ///
    /// # Errors
    /// Fails for Keycloak.
    pub fn set_groups(&self, user: &str, groups: &[&str]) -> anyhow::Result<()> {
        ensure!(
            self.issuer_path != KEYCLOAK_PATH,
            "Keycloak's users are fixed"
        );
        commands::write_user(self.directory.path(), user, groups)
    }

    /// Logs `user` in as a new browser would, and returns the URL of the last redirect without following it.
    ///
    /// # Errors
    /// Fails if the provider shows an error page or does not accept the user.
    pub fn log_in(&self, authorization_url: &str, user: &str) -> anyhow::Result<String> {
        browser::log_in(self.address, authorization_url, user)
    }

    /// Kills the provider.
    ///
    /// # Errors
    /// Fails if it cannot be killed.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        self.process.kill()?;
        self.process.wait()?;
        Ok(())
    }
}

impl Drop for IdentityProvider {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.stop();
    }
}
