//! Reads the secret at `MOUNT/PATH`.

use std::{sync::Arc, time::Duration};

use futures::{
    FutureExt as _, StreamExt as _,
    future::{BoxFuture, ready},
    stream::{self, BoxStream},
};
use serde_json::Value;
use tokio::time::Instant;
use vaultrs::api::kv2::requests::ReadSecretRequest;

use super::{
    auth_settings,
    client::Call,
    lease,
    mounts::{self, Engine, Mount, Mounts},
    response::CallError,
    server::Server,
    session::Session,
    token::Token,
};
use crate::{
    provider::{Lease, Provider, Read, ReadError},
    providers::content,
    settings::{ProviderSettings, SettingError},
    store::SecretStore,
};

#[derive(Debug)]
struct VaultProvider {
    session: Session,
    mounts: Arc<Mounts>,
}

/// Builds the provider without contacting Vault. Its credentials may refer to the providers of `earlier`.
pub(in crate::providers) fn build(
    settings: &ProviderSettings,
    earlier: &SecretStore,
) -> Result<Arc<dyn Provider>, SettingError> {
    settings.accept_only(&["address", "namespace", "ca-file", "auth"])?;
    let server = Server::new(settings)?;
    let missing = || SettingError::new("auth", "required for the type vault");
    let auth = settings.auth.as_ref().ok_or_else(missing)?;
    let login = auth_settings::login(auth, &server, earlier)?;
    Ok(Arc::new(VaultProvider {
        mounts: Arc::new(Mounts::new(server.namespace.clone())),
        session: Session::new(server, login),
    }))
}

impl VaultProvider {
    /// Only a 403 for a valid token is `Denied`. With an invalid one, it logs in again and retries once.
    async fn read_logged_in(&self, path: &str) -> Result<Read, ReadError> {
        mounts::check(path)?;
        for _attempt in 0..2 {
            let token = self.session.token().await?;
            match self.read_with(&token, path).await {
                Err(ReadError::Denied) if self.session.discard_if_invalid(&token).await? => {}
                result => return result,
            }
        }
        let problem = "Vault does not accept the token of a new login";
        Err(ReadError::Unavailable(problem.to_owned()))
    }

    async fn read_with(&self, token: &Arc<Token>, path: &str) -> Result<Read, ReadError> {
        let mount = self.mounts.find(&token.client, path).await?;
        let result = read(token, &mount, path).await;
        if !matches!(result, Ok(_) | Err(ReadError::Unavailable(_))) {
            self.mounts.forget(&mount);
        }
        result
    }
}

impl Provider for VaultProvider {
    fn read<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<Read, ReadError>> {
        self.read_logged_in(path).boxed()
    }

    /// Leases end with their token, so they are replaced as soon as it is.
    fn watch(&self, path: &str) -> BoxStream<'static, ()> {
        let (mounts, path) = (Arc::clone(&self.mounts), path.to_owned());
        let may_have_lease = move |(): &()| {
            let mount = mounts.known(&path);
            ready(mount.is_none_or(|mount| mount.engine == Engine::Other))
        };
        let retirements = stream::unfold(self.session.retirements(), |mut changes| async {
            Some((changes.changed().await.ok()?, changes))
        });
        retirements
            .filter(may_have_lease)
            .chain(stream::pending())
            .boxed()
    }

    fn renew<'a>(&'a self, lease: &'a Lease) -> BoxFuture<'a, Result<Duration, ReadError>> {
        lease::renew(&self.session, lease).boxed()
    }

    fn revoke<'a>(&'a self, lease: &'a Lease) -> BoxFuture<'a, Result<(), ReadError>> {
        lease::revoke(lease).boxed()
    }

    fn maintain(&self) -> BoxFuture<'_, ()> {
        self.session.run().boxed()
    }
}

async fn read(token: &Arc<Token>, mount: &Mount, path: &str) -> Result<Read, ReadError> {
    let (client, start) = (&token.client, Instant::now());
    let result = match mount.engine {
        Engine::Kv1 | Engine::Other => client.send(Call::Get(path)).await,
        Engine::Kv2 => {
            let request = ReadSecretRequest {
                mount: mount.path.clone(),
                path: mount.rest(path).unwrap_or_default().to_owned(),
                version: None,
            };
            client.send(request).await
        }
    };
    let mut response = result.map_err(|error| match error {
        // KV responds 400 while it upgrades its storage, and for a moment after an unseal.
        CallError::Rejected(_) if mount.engine != Engine::Other => error.into_unavailable(),
        _ => error.into(),
    })?;
    let mut fields = response.data.take().ok_or(ReadError::NotFound)?;
    if mount.engine == Engine::Kv2 {
        let Some(Value::Object(version)) = fields.remove("data") else {
            return Err(ReadError::NotFound);
        };
        fields = version;
    }
    Ok(Read {
        data: content::from_fields(fields)?,
        lease: lease::of(response, token, start)?,
    })
}
