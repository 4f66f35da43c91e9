//! `subscription create --file`.

use anyhow::ensure;
use serde_json::json;
use tidegate_testkit::{System, Upstream};

use crate::definitions::{TIDEGATE, keyed};

#[test]
fn a_rejected_entry_fails_its_batch_without_keep_going() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("orders")?;
    system.deploy("api.yaml", &keyed("Orders", "/orders", upstream.address()))?;
    system.ok(&["app", "create", "shop"])?;
    let entries = json!([
        {"api": "Orders", "plan": "Keyed", "app": "shop", "apiKey": "short"},
        {"api": "Orders", "plan": "Keyed", "app": "shop", "apiKey": "the-key-it-has"},
        {"api": "Orders", "plan": "Gone", "app": "shop"},
    ]);
    let file = system.write("subscriptions.json", &entries.to_string())?;
    let run = system.run(&["subscription", "create", "-f", &file])?;
    ensure!(run.code == 1 && system.json(&["subscription", "list"])? == json!([]));
    for expected in ["new: 0,", "entry ", "--keep-going"] {
        ensure!(run.stderr.contains(expected), "{}", run.stderr);
    }

    let run = system.run(&["subscription", "create", "-f", &file, "--keep-going"])?;
    ensure!(run.code == 1 && run.stdout.contains("the-key-it-has"));
    for expected in ["new: 1,", "entry 1.api_key", "entry 3: plan", "2 of 3"] {
        ensure!(run.stderr.contains(expected), "{}", run.stderr);
    }
    Ok(())
}
