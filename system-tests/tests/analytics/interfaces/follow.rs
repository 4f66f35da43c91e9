//! `logs --follow` while nodes are killed.

use std::{
    fs::{self, File},
    process::Child,
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http};

use super::fixture::words;
use crate::definitions::TIDEGATE;

/// Ends the command also if the test fails.
struct Follower(Child);

impl Drop for Follower {
    fn drop(&mut self) {
        // It may have exited, which the test has then reported.
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
#[ignore = "waits for the timeouts of a cluster: make peers"]
fn every_record_is_followed_once_while_each_node_restarts() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3"])?;
    let send = |name: &str| {
        let path = format!("/echo/{name}");
        assert_eq!(http::get(system.edge(0)?, &path)?.status, 200);
        eventually("the record to be stored", TEST_TIMEOUT, || {
            Ok(system.json(&["logs", "--path", &path])?[0].is_object())
        })
    };
    http::get(system.edge(0)?, "/echo/beyond-the-limit")?;
    send("earlier")?;

    let (out, err) = (system.write("out", "")?, system.write("err", "")?);
    let mut command = system.command(&words("logs Echo --follow --limit 1 -o json"));
    command
        .stdout(File::create(&out)?)
        .stderr(File::create(&err)?);
    let follower = Follower(command.spawn()?);
    let pid = Pid::from_raw(follower.0.id().try_into()?);
    let printed = |file: &str, text: &str| {
        eventually(text, TEST_TIMEOUT, || {
            let all = fs::read_to_string(file)?;
            anyhow::ensure!(all.contains(text), "{all}");
            Ok(true)
        })
    };
    printed(&out, "/echo/earlier")?;

    // The follower is paused until the node is dead. One of the nodes is the one that it calls, and one has the record.
    for node in 1..=3 {
        kill(pid, Signal::SIGSTOP)?;
        send(&node.to_string())?;
        let stopped = system.kill(&format!("control-{node}"))?;
        kill(pid, Signal::SIGCONT)?;
        printed(&err, &format!("node {node} does not respond"))?;
        if node == 1 {
            let stats = system.run(&words("stats -o json"))?;
            assert_eq!(stats.json()?["missingNodes"], json!([1]));
            assert!(stats.stderr.contains("node 1 did not"), "{stats:?}");
        }
        system.restart(&stopped)?;
        printed(&err, &format!("node {node} is back"))?;
        printed(&out, &format!("/echo/{node}"))?;
    }
    drop(follower);
    let paths = fs::read_to_string(&out)?;
    let paths = paths
        .lines()
        .map(|line| Ok(line.parse::<Value>()?["path"].take()));
    let expected = json!(["/echo/earlier", "/echo/1", "/echo/2", "/echo/3"]);
    assert_eq!(paths.collect::<anyhow::Result<Value>>()?, expected);
    Ok(())
}
