//! An installation that requires reviews, restricts a tag, maps groups at login, and admits tokens and certificates.

use anyhow::Context as _;
use tidegate_testkit::{TEST_TIMEOUT, eventually, gravitee::Security, http};

use super::fixture::Migration;
use crate::{
    edges::fixtures::bundle,
    users::caller::{Caller, api},
};

#[test]
#[ignore = "migrates a whole installation: make peers"]
fn the_rules_for_publishers_and_clients_still_hold() -> anyhow::Result<()> {
    let migration = Migration::start()?;
    migration
        .gravitee
        .edit(|model| model.requires_review = true);
    let (report, model) = (migration.run(&[], 0)?, migration.gravitee.model());
    let admin = Caller::admin(&migration.system)?;
    let user = format!("--user {}", report.name(&model.users[1].id));

    let publisher = admin.token("publisher", &user)?;
    let apply = publisher.apply_line(&api("new", "  tags: [dmz]\n"))?;
    publisher.fails(&apply, "may add or remove the sharding tag")?;
    let apply = publisher.apply_line(&api("new", "  tags: [internal]\n"))?;
    publisher.fails(&format!("{apply} --deploy"), "only accepted drafts")?;

    let group = report.name(&model.groups[0].id);
    let members = migration
        .system
        .json(&["member", "list", "--group", group])?;
    let mapped = members
        .as_array()
        .context("a list")?
        .iter()
        .filter(|member| member["mapped"] == true);
    assert_eq!(
        mapped.map(|member| &member["member"]).collect::<Vec<_>>(),
        [report.name(&model.users[3].id)]
    );
    compare_clients(&migration)
}

/// Calls the APIs that have such plans with each token and certificate.
fn compare_clients(migration: &Migration) -> anyhow::Result<()> {
    let (system, model) = (&migration.system, migration.gravitee.model());
    let config = "[policy-settings]\n'http.ssl.clientAuthHeader.name' = 'client-cert'\n";
    let config = system.write("proxied.toml", config)?;
    let settings = ["--config", &config, "--trusted-proxies", "127.0.0.1"];
    let edge = system
        .add_edge("proxied", &bundle(system, "proxied", &[])?, &settings)?
        .of("http")?;
    let clients = model.applications.iter().enumerate();
    for (index, client) in clients.filter(|(_, application)| application.client_id.is_some()) {
        let token = format!("Bearer {}", client.token().context("a token")?);
        let pem = client
            .certificate()
            .context("a certificate")?
            .replace('\n', "%0A");
        for (security, header) in [
            (Security::Jwt, ("Authorization", token.as_str())),
            (Security::Mtls, ("client-cert", pem.as_str())),
        ] {
            for api in &model.apis[..2] {
                let expected = api.status_for_client(security, index);
                let what = format!(
                    "{expected} from {} for {security:?} of client {index}",
                    api.path
                );
                eventually(&what, TEST_TIMEOUT, || {
                    Ok(http::get_with(edge, &api.path, &[header])?.status == expected)
                })?;
            }
        }
    }
    Ok(())
}
