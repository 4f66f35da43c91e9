//! `tidegate login --oidc` against real providers.

use std::{
    io::{BufRead as _, BufReader, Read as _},
    process::Stdio,
};

use anyhow::{Context as _, ensure};
use tidegate_testkit::{
    System, http,
    oidc::{CLIENT_ID, CLIENT_SECRET, IdentityProvider},
};
use url::Url;

use super::caller::{Caller, PASSWORD, api, succeeded};
use crate::definitions::TIDEGATE;

const MAPPINGS: &str = r#"
[[oidc.mappings]]
claim = "groups"
value = "payments"
groups = ["Payments", "missing"]
environment-roles = { DEFAULT = ["api_publisher"] }

[[oidc.mappings]]
claim = "groups"
value = "admins"
organization-roles = ["ADMIN"]
"#;

#[test]
fn users_log_in_through_oidc_provider() -> anyhow::Result<()> {
    check(IdentityProvider::oidc_provider()?, true)
}

#[test]
#[ignore = "starts Keycloak: make peers"]
fn users_log_in_through_keycloak() -> anyhow::Result<()> {
    check(IdentityProvider::keycloak()?, false)
}

fn check(mut provider: IdentityProvider, can_change_groups: bool) -> anyhow::Result<()> {
    let system = start(&provider)?;
    let admin = Caller::admin(&system)?;
    admin.ok("group create payments")?;
    admin.apply(
        &(api("Pay", "  groups: [payments]\n") + "---\n" + &api("Other", "")),
        "",
    )?;

    let ana = log_in(&system, &provider, "ana")?;
    assert_eq!(ana.json("user show")?["email"], "ana@example.com");
    assert_eq!(ana.column("get apis", "name")?, ["Other", "Pay"]);
    // Each login replaces the mapped memberships, and keeps the others.
    admin.ok("member add ana --api Other")?;
    if can_change_groups {
        provider.set_groups("ana", &[])?;
        log_in(&system, &provider, "ana")?;
        assert_eq!(ana.column("member list", "target")?, ["Other"]);
    }

    // A local account is not taken over by its name.
    admin.create_with_password("ben")?;
    let error = log_in(&system, &provider, "ben")
        .err()
        .context("a rejection")?;
    assert!(
        error.to_string().contains("belongs to another account"),
        "{error}"
    );
    admin.ok("user delete ben")?;
    let ben = log_in(&system, &provider, "ben")?;
    assert_eq!(ben.column("get apis", "name")?, ["Pay"]);
    ben.apply(&api("Mine", ""), "")?;
    admin.ok("user disable ben")?;
    assert!(log_in(&system, &provider, "ben").is_err());

    provider.stop()?;
    assert_eq!(ana.json("get api Other")?["name"], "Other");
    admin.create_with_password("local")?;
    succeeded(
        "login",
        &Caller::anonymous(&system, "local").log_in("local", PASSWORD)?,
    )
    .map(drop)
}

fn start(provider: &IdentityProvider) -> anyhow::Result<System> {
    let folder = tempfile::tempdir()?;
    let (secret, settings) = (
        folder.path().join("secret"),
        folder.path().join("control.toml"),
    );
    std::fs::write(&secret, format!("{CLIENT_SECRET}\r\n"))?;
    let (issuer, secret) = (provider.issuer(), secret.display());
    std::fs::write(
        &settings,
        format!(
            "[oidc]\nissuer = '{issuer}'\nclient-id = '{CLIENT_ID}'\nclient-secret-file = '{secret}'\n{MAPPINGS}"
        ),
    )?;
    let settings = format!("--control-config={}", settings.display());
    System::start(TIDEGATE, &["--edges", "0", "--no-sample", &settings])
}

/// Runs the command, and does what the user's browser would.
fn log_in<'a>(
    system: &'a System,
    provider: &IdentityProvider,
    user: &str,
) -> anyhow::Result<Caller<'a>> {
    let caller = Caller::anonymous(system, user);
    let mut login = caller
        .command("login --oidc --no-browser")?
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()?;
    let mut notes = BufReader::new(login.stderr.take().context("standard error")?);
    let mut browse = || {
        let page = (&mut notes)
            .lines()
            .map_while(Result::ok)
            .find(|line| line.starts_with("http"));
        let redirect = Url::parse(&provider.log_in(&page.context("a page to open")?, user)?)?;
        http::get(
            redirect.socket_addrs(|| None)?[0],
            &redirect[url::Position::BeforePath..],
        )
    };
    if let Err(error) = browse() {
        login.kill()?;
        login.wait()?;
        return Err(error);
    }
    let mut message = String::new();
    notes.read_to_string(&mut message)?;
    ensure!(login.wait()?.success(), "{message}");
    Ok(caller)
}
