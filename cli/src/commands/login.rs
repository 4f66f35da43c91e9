//! `login`, `logout` and `whoami`.

use serde_json::json;
use tidegate_proto::admin::v1::{WhoAmIRequest, token_service_client::TokenServiceClient};

use crate::{
    args::Global,
    connection::{self, Login},
    failure::Failure,
    output, render,
};

/// Verifies the credentials against the cluster, then saves them.
pub(super) async fn login(global: &Global) -> Result<(), Failure> {
    let login = connection::resolve_for_login(global)?;
    let identity = identity(global, &login).await?;
    let path = connection::save_login(global, &login)?;
    output::note(&format!(
        "logged in as {}, saved in {}",
        identity["name"].as_str().unwrap_or_default(),
        path.display()
    ));
    Ok(())
}

pub(super) fn logout(global: &Global) -> Result<(), Failure> {
    output::note(&match connection::remove_login(global)? {
        Some(path) => format!("removed {}; the token stays valid", path.display()),
        None => "no saved login".to_owned(),
    });
    Ok(())
}

pub(super) async fn whoami(global: &Global) -> Result<(), Failure> {
    let login = connection::resolve(global)?;
    let mut value = identity(global, &login).await?;
    value["servers"] = json!(login.servers);
    value["login"] = json!(login.origin);
    output::one(global.output, &value)
}

async fn identity(global: &Global, login: &Login) -> Result<serde_json::Value, Failure> {
    let cluster = connection::connect_as(login, Some(global.timeout)).await?;
    let mut tokens = TokenServiceClient::new(cluster);
    let identity = tokens.who_am_i(WhoAmIRequest {}).await?.into_inner();
    Ok(render::identity(&identity))
}
