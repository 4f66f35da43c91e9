//! Django and FastAPI, each in Uvicorn.

use std::{collections::BTreeSet, env, fs, path::Path, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{Server, System, http};

use super::fixture::{
    authority, gateway, isolated, node, python, run, target, target_with_host_kept,
};

const PASSWORD: &str = "the-password-of-admin";

fn uvicorn(application: &str, port: u16, folder: &Path) -> anyhow::Result<Command> {
    let mut command = python(folder)?;
    command.args(["-m", "uvicorn", application, "--port", &port.to_string()]);
    Ok(command)
}

fn shop() -> anyhow::Result<Server> {
    Server::start(|port, folder| uvicorn("shop:app", port, folder))
}

/// Sends ten requests that must succeed, and returns the processes that have served them.
fn serving_processes(system: &System, method: &str) -> anyhow::Result<BTreeSet<u64>> {
    let headers = [("Host", "localhost"), ("Content-Type", "application/json")];
    let body = if method == "POST" { r#"{"id":7}"# } else { "" };
    let edge = system.edge(0)?;
    let send = |_| {
        let response = http::request(edge, method, "/process", &headers, body.as_bytes())?;
        ensure!(response.status == 200, "{method}: {}", response.text());
        let served = response.json()?;
        ensure!(body.is_empty() || served["id"] == 7, "{served}");
        served["pid"].as_u64().context("a process ID")
    };
    (0..10).map(send).collect()
}

#[test]
#[ignore = "installs Django, and starts Chromium; run by make peers"]
fn the_admin_of_django_works_in_chromium_over_https() -> anyhow::Result<()> {
    let server = Server::start(|port, folder| {
        run(python(folder)?.args(["-m", "django", "startproject", "mysite", "."]))?;
        run(python(folder)?.args(["manage.py", "migrate"]))?;
        run(python(folder)?
            .env("DJANGO_SUPERUSER_PASSWORD", PASSWORD)
            .args(["manage.py", "createsuperuser", "--no-input"])
            .args(["--username=admin", "--email=admin@example.com"]))?;
        uvicorn("mysite.asgi:application", port, folder)
    })?;
    let system = gateway("/", &target_with_host_kept(&server))?;
    let port = system.address("edges", 0, "https")?.port();
    run(node("django-admin.mjs", system.data_dir())?
        .envs(env::var_os("CHROMIUM").map(|program| ("CHROMIUM", program)))
        .args([&format!("https://localhost:{port}"), PASSWORD]))?;
    Ok(())
}

#[test]
#[ignore = "installs FastAPI; run by make peers"]
fn fastapi_redirects_and_compresses_under_a_prefix() -> anyhow::Result<()> {
    let server = shop()?;
    let system = gateway("/shop", &target(&server))?;
    let url = format!("http://{}/shop/items", authority(&system)?);
    let report = "%{http_code} %{url_effective} %header{content-encoding}";
    let received = run(isolated("curl", system.data_dir())
        .args(["--no-progress-meter", "--location", "--compressed"])
        .args(["--output", "items.json", "--write-out", report, &url]))?;
    assert_eq!(received, format!("200 {url}/ gzip"));
    let items: Value = serde_json::from_slice(&fs::read(system.data_dir().join("items.json"))?)?;
    assert_eq!(items[999], "item 999");
    Ok(())
}

#[test]
#[ignore = "installs FastAPI; run by make peers"]
fn no_request_fails_after_one_of_two_targets_is_killed() -> anyhow::Result<()> {
    // Only the first request to the dead target finds out, so each method gets to be that one.
    for methods in [["GET", "POST"], ["POST", "GET"]] {
        let (mut killed, survivor) = (shop()?, shop()?);
        let system = gateway("/", &json!([target(&killed), target(&survivor)]))?;
        assert_eq!(serving_processes(&system, "GET")?.len(), 2);
        killed.stop()?;
        for method in methods {
            let expected = BTreeSet::from([u64::from(survivor.pid())]);
            assert_eq!(serving_processes(&system, method)?, expected);
        }
    }
    Ok(())
}
