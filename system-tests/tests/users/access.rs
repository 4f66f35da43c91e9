//! Access control on the operator API.

use std::process::{Command, Output};

use crate::definitions::TIDEGATE;
use tidegate_testkit::System;

fn as_token(system: &System, token: &str, arguments: &[&str]) -> anyhow::Result<Output> {
    let file = system.write("token", token)?;
    let server = format!("https://{}", system.address("control", 0, "grpc")?);
    let ca = system.data_dir().join("pki/ca.pem");
    Ok(Command::new(&*TIDEGATE)
        .args(["--server", &server, "--token-file", &file, "--ca"])
        .arg(ca)
        .args(arguments)
        .output()?)
}

#[test]
fn viewer_can_read_and_unknown_token_cannot() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let made = system.json(&[
        "token", "create", "reader", "--role", "viewer", "--ttl", "1h",
    ])?;
    let secret = made["secret"].as_str().unwrap_or_default();
    assert!(
        as_token(&system, secret, &["get", "apis"])?
            .status
            .success()
    );
    let rejected = as_token(&system, secret, &["app", "create", "x"])?;
    assert_eq!(rejected.status.code(), Some(1), "{rejected:?}");
    let identity = as_token(&system, secret, &["whoami", "-o", "json"])?;
    assert!(
        String::from_utf8_lossy(&identity.stdout).contains("viewer"),
        "{identity:?}"
    );

    let edge = system.json(&["token", "create", "edge-token", "--role", "edge"])?;
    let edge = edge["secret"].as_str().unwrap_or_default();
    assert!(!as_token(&system, edge, &["get", "apis"])?.status.success());
    assert!(
        !as_token(&system, "tdg_nobody.nothing", &["get", "apis"])?
            .status
            .success()
    );

    system.ok(&["token", "revoke", made["id"].as_str().unwrap_or_default()])?;
    assert!(
        !as_token(&system, secret, &["get", "apis"])?
            .status
            .success()
    );
    Ok(())
}

#[test]
fn a_secret_goes_into_a_file_instead_of_the_terminal() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    for (role, arguments) in [("admin", &["get", "apis"][..]), ("viewer", &["whoami"][..])] {
        let file = system.data_dir().join(format!("{role}.token"));
        let path = file.display().to_string();
        let create = ["token", "create", role, "--role", role, "--write", &path];
        assert_eq!(system.ok(&create)?, "");
        let mode =
            std::os::unix::fs::PermissionsExt::mode(&std::fs::metadata(&file)?.permissions());
        assert_eq!(mode & 0o777, 0o600);
        let secret = std::fs::read_to_string(&file)?;
        let ran = as_token(&system, &secret, arguments)?;
        assert!(ran.status.success(), "{ran:?}");
    }
    Ok(())
}

#[test]
fn whoami_uses_saved_login() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let home = tempfile::tempdir()?;
    let run = |arguments: &[&str]| -> anyhow::Result<Output> {
        Ok(Command::new(&*TIDEGATE)
            .env("XDG_CONFIG_HOME", home.path())
            .env("XDG_DATA_HOME", home.path())
            .args(arguments)
            .output()?)
    };
    let nowhere = run(&["whoami"])?;
    assert_eq!(nowhere.status.code(), Some(2), "{nowhere:?}");
    let endpoints = system.endpoints_file().display().to_string();
    assert!(run(&["--endpoints", &endpoints, "login"])?.status.success());
    let identity = run(&["whoami", "-o", "json"])?;
    assert!(
        String::from_utf8_lossy(&identity.stdout).contains("admin"),
        "{identity:?}"
    );
    let remembered = home.path().join("tidegate/login.json");
    let mode =
        std::os::unix::fs::PermissionsExt::mode(&std::fs::metadata(remembered)?.permissions());
    assert_eq!(mode & 0o777, 0o600);

    // As if `tidegate dev` ran in its default directory.
    let dev = home.path().join("tidegate/dev");
    std::fs::create_dir_all(&dev)?;
    std::fs::copy(&endpoints, dev.join("endpoints.json"))?;
    let ambiguous = run(&["app", "create", "shop"])?;
    assert!(
        String::from_utf8_lossy(&ambiguous.stderr).contains("--context dev"),
        "{ambiguous:?}"
    );
    assert!(run(&["get", "apis"])?.status.success());
    for context in ["dev", "default"] {
        let created = run(&["--context", context, "app", "create", context])?;
        assert!(created.status.success(), "{created:?}");
    }
    Ok(())
}

#[test]
fn several_clusters_are_remembered_and_never_mixed_up() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let home = tempfile::tempdir()?;
    let run = |arguments: &[&str]| -> anyhow::Result<Output> {
        Ok(Command::new(&*TIDEGATE)
            .env("XDG_CONFIG_HOME", home.path())
            .env("XDG_DATA_HOME", home.path())
            .args(arguments)
            .output()?)
    };
    let endpoints = system.endpoints_file().display().to_string();
    let login = ["login", "--context", "eu", "--endpoints", &endpoints];
    assert!(run(&login)?.status.success());
    let identity = run(&["--context", "eu", "whoami", "-o", "json"])?;
    let identity = String::from_utf8_lossy(&identity.stdout).into_owned();
    let server = system.address("control", 0, "grpc")?.to_string();
    assert!(
        identity.contains(&server) && identity.contains("eu.json"),
        "{identity}"
    );

    // A context must be selected by its name; there is no fallback to another.
    for arguments in [
        &["whoami"][..],
        &["--context", "us", "whoami"],
        &["--context", "eu", "--endpoints", &endpoints, "whoami"],
        &["--context", "../eu", "whoami"],
    ] {
        assert_eq!(run(arguments)?.status.code(), Some(2), "{arguments:?}");
    }

    // Another token for the same cluster, whose CA is already known.
    let made = system.json(&["token", "create", "reader", "--role", "viewer"])?;
    let token = system.write("reader.token", made["secret"].as_str().unwrap_or_default())?;
    let login = ["login", "--context", "eu", "--token-file", &token];
    assert!(run(&login)?.status.success());
    let identity = run(&["--context", "eu", "whoami"])?;
    assert!(String::from_utf8_lossy(&identity.stdout).contains("viewer"));

    assert!(run(&["logout", "--context", "eu"])?.status.success());
    let forgotten = run(&["--context", "eu", "whoami"])?;
    assert_eq!(forgotten.status.code(), Some(2), "{forgotten:?}");
    Ok(())
}
