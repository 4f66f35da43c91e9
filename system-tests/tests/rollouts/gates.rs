//! Gates that roll a version back, or cannot evaluate it.

use std::{collections::BTreeSet, process::Stdio};

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_testkit::{
    TEST_TIMEOUT,
    callback::{Callback, Reply},
    eventually, wait_for,
};

use super::fixture::{Fleet, shop};
use crate::edges::fixtures::listed;

fn notify(fleet: &Fleet) -> anyhow::Result<Callback> {
    let callback = Callback::start(|_| Reply::Status(200))?;
    let webhook = json!({"url": callback.url("/"), "secret": "whsec_dGhlIHNlY3JldCBvZiBhIG5vdGlmaWVyIHRlc3Q="});
    let spec = json!({"events": ["ROLLOUT_ROLLED_BACK"], "webhook": webhook});
    let notifier = json!({"apiVersion": "tidegate/v1", "kind": "Notifier", "metadata": {"name": "team"}, "spec": spec});
    let file = fleet.system.write("notifier.json", &notifier.to_string())?;
    fleet.system.ok(&["apply", "-f", &file])?;
    Ok(callback)
}

#[test]
fn a_version_that_fails_reaches_only_the_first_wave() -> anyhow::Result<()> {
    let mut fleet = Fleet::of_two()?;
    let callback = notify(&fleet)?;
    let file = fleet.system.write("shop.yaml", &shop("", 500, "broken"))?;
    fleet.system.ok(&["apply", "-f", &file])?;
    // The soak time outlasts the test, so the gate must fail early.
    let deploy = "deploy Shop --waves 50%,100% --soak 1h --max-error-rate 5% --wait";
    let mut command = fleet.system.command(&deploy.split(' ').collect::<Vec<_>>());
    let mut waiting = command
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()?;
    let ended = wait_for("the command to end", TEST_TIMEOUT, || {
        fleet.changed()?;
        Ok(waiting.try_wait()?)
    });
    waiting.kill()?;
    let stderr = String::from_utf8(waiting.wait_with_output()?.stderr)?;
    assert_eq!(ended?.code(), Some(1), "{stderr}");
    assert!(stderr.contains("error rate 100.0% is above 5%"), "{stderr}");

    assert!(fleet.changed()?.is_empty());
    let versions: BTreeSet<_> = fleet.seen.values().map(BTreeSet::len).collect();
    assert_eq!(versions, BTreeSet::from([1, 2]), "{:?}", fleet.seen);
    let history = fleet.system.json(&["history", "Shop"])?;
    assert_eq!(
        (&history[0]["number"], &history[0]["rollbackOf"]),
        (&json!(3), &json!(1))
    );
    let evidence = history[0]["message"].as_str().context("a message")?;
    assert!(
        evidence.starts_with("wave 1 of 2 (50%) failed: error rate"),
        "{evidence}"
    );
    let notification: Value = serde_json::from_str(&callback.wait_for("/", 1)?[0].body)?;
    assert!(
        notification.to_string().contains(evidence),
        "{notification}"
    );
    let audit = fleet.system.json(&["audit", "list"])?.to_string();
    assert!(audit.contains("API_ROLLOUT_STARTED") && audit.contains("API_ROLLOUT_ROLLED_BACK"));
    let draft = fleet.system.ok(&["export", "Shop"])?;
    assert!(draft.contains("broken"), "{draft}");
    Ok(())
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn rejection_and_crash_roll_back() -> anyhow::Result<()> {
    let mut fleet = Fleet::of_two()?;
    let step = "{policy: policy-generate-jwt, configuration: {keyResolver: PEM, content: /missing/key.pem}}, ";
    fleet.deploy(&shop(step, 200, "unusable"), "--waves 50%")?;
    let reason = fleet.until("rolled-back")?;
    assert!(
        reason.contains("rejected the new version") && reason.contains("No such file"),
        "{reason}"
    );
    assert!(
        fleet.seen.values().all(|seen| seen.len() == 1),
        "{:?}",
        fleet.seen
    );

    // An edge that is restarted reports its crash.
    fleet.deploy(&shop("", 200, "new"), "--waves 50% --soak 1h")?;
    let canary = fleet.until_changed(1)?.remove(0);
    fleet.forget(&canary);
    fleet.system.restart(&fleet.system.kill(&canary)?)?;
    let reason = fleet.until_rolled_back()?;
    assert!(
        reason.contains(&canary) && reason.to_lowercase().contains("crashed"),
        "{reason}"
    );

    // One that stays away is noticed by the leader.
    fleet.deploy(&shop("", 200, "new"), "--waves 100% --soak 1h --force")?;
    let other = fleet.until_changed(1)?.remove(0);
    fleet.forget(&other);
    fleet.system.kill(&other)?;
    let reason = fleet.until_rolled_back()?;
    assert!(
        reason.contains(&format!("edge {other} has crashed")),
        "{reason}"
    );
    Ok(())
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn too_few_requests_pause_and_high_latency_still_rolls_back() -> anyhow::Result<()> {
    let mut fleet = Fleet::of_two()?;
    let slow = "{policy: latency, configuration: {time: 1500, timeUnit: MILLISECONDS}}, ";
    fleet.deploy(
        &shop(slow, 200, "slow"),
        "--waves 50% --soak 1s --max-p99-ratio 1.5",
    )?;
    let paused = wait_for("the pause", TEST_TIMEOUT, || {
        Ok(Some(fleet.status()?).filter(|status| status["state"] != "running"))
    })?;
    let reason = paused["reason"].as_str().context("a reason")?;
    assert!(
        reason.contains("too few requests to evaluate p99"),
        "{paused}"
    );

    std::thread::scope(|scope| {
        for edge in fleet.addresses()? {
            for _ in 0..40 {
                scope.spawn(move || {
                    (0..3).try_for_each(|_| tidegate_testkit::http::get(edge, "/shop").map(drop))
                });
            }
        }
        anyhow::Ok(())
    })?;
    let reason = fleet.until_rolled_back()?;
    assert!(
        reason.contains("p99 latency is more than 1.5 times"),
        "{reason}"
    );
    Ok(())
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_crash_is_noticed_although_the_node_of_the_edge_restarts() -> anyhow::Result<()> {
    let mut fleet = Fleet::of_two()?;
    fleet.deploy(&shop("", 200, "new"), "--waves region=eu --soak 1h")?;
    fleet.until_changed(1)?;
    let table = fleet.system.data_dir().join("control-1/edges");
    eventually("the node to save its edges", TEST_TIMEOUT, || {
        let is_saved = String::from_utf8_lossy(&std::fs::read(&table)?).contains("two");
        Ok(is_saved && fleet.status()?["edges"][0]["state"] == "new")
    })?;
    let node = fleet.system.kill("control-1")?;
    fleet.forget("one");
    fleet.system.kill("one")?;
    fleet.system.restart(&node)?;
    let reason = fleet.until_rolled_back()?;
    assert!(reason.contains("edge one has crashed"), "{reason}");
    assert_eq!(listed(&fleet.system, "one")?["state"], "DISCONNECTED");
    Ok(())
}
