//! Rollouts of versions that refer to secrets.

use tidegate_testkit::Upstream;

use super::fixture::{SecretFiles, api, deploy, secret, until_response_has};
use crate::rollouts::fixture::roll_out;

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_version_with_a_missing_secret_is_rolled_back_and_one_in_a_wave_follows_rotation()
-> anyhow::Result<()> {
    let (files, upstream) = (SecretFiles::new("")?, Upstream::start("ok")?);
    let system = files.start_system()?;
    let version = |header: &str| {
        api(
            "shop",
            &format!("http://{}", upstream.address()),
            header,
            &[],
        )
    };
    deploy(&system, &version("plain"))?;

    let missing = version(&secret("/files/missing")).to_string();
    let status = roll_out(&system, ("shop", &missing), "1h", || Ok(()))?;
    assert!(
        status["state"] == "rolled-back" && status["reason"].to_string().contains("/files/missing"),
        "{status:#}"
    );
    until_response_has(&system, "/shop", &["plain"])?;

    files.set("token", "first")?;
    let file = system.write("good.json", &version(&secret("/files/token")).to_string())?;
    system.ok(&["apply", "-f", &file])?;
    system.ok(&["deploy", "shop", "--waves", "100%", "--soak", "1h"])?;
    until_response_has(&system, "/shop", &["first"])?;
    files.set("token", "second")?;
    until_response_has(&system, "/shop", &["second"])?;
    system.ok(&["rollout", "promote", "shop", "--wait"])?;
    files.set("token", "third")?;
    until_response_has(&system, "/shop", &["third"])
}
