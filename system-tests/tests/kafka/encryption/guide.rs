//! The example of the guide, with only the rights in Vault that it lists.

use std::fs;

use anyhow::Context as _;
use serde_json::json;
use tidegate_testkit::Vault;

use super::fixture::{broker, topic_name};
use crate::{
    kafka::gateway::Gateway,
    manual::{
        page::{block, substitute},
        tour::run_page_on,
    },
};

const PAGE: &str = "docs/guides/kafka-encryption.md";
const VAULT: &str = "http://127.0.0.1:8200";

#[test]
fn records_are_encrypted_as_written() -> anyhow::Result<()> {
    let vault = Vault::start()?;
    let policy = json!({"policy": block(PAGE, "", "hcl")?});
    vault.call("PUT", "sys/policies/acl/edge", &policy)?;
    let created = vault.call("POST", "auth/token/create", &json!({"policies": ["edge"]}))?;
    let token = created["auth"]["client_token"]
        .as_str()
        .context("no token")?;
    let directory = tempfile::tempdir()?;
    let [token_file, settings_file] =
        ["vault-token", "edge.toml"].map(|name| directory.path().join(name).display().to_string());
    fs::write(&token_file, token)?;
    let settings = substitute(&block(PAGE, "", "toml")?, VAULT, &vault.address())?;
    fs::write(
        &settings_file,
        substitute(&settings, "vault-token", &token_file)?,
    )?;
    let gateway = Gateway::launch(&["--edge-config", &settings_file], &[])?;
    let (address, edge, broker) = (vault.address(), gateway.plain(9092).servers, broker()?);
    let topic = topic_name("card-orders");
    let replacements = [
        ("card-orders", topic.as_str()),
        ("$VAULT_TOKEN", vault.root_token()),
        (VAULT, address.as_str()),
        ("127.0.0.1:9092", edge.as_str()),
        ("127.0.0.1:29092", broker.as_str()),
    ];
    run_page_on(&gateway.system, PAGE, 8, &replacements)
}
