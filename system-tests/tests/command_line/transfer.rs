//! `subscription transfer`.

use anyhow::Context as _;

use super::impact::{ORDERS, start, words};

#[test]
fn a_transfer_reports_what_remains_and_can_be_repeated() -> anyhow::Result<()> {
    let system = start(ORDERS)?;
    let with_gold = format!("{ORDERS}    - {{name: Gold, security: api-key}}\n");
    system.ok(&["apply", "-f", &system.write("gold.yaml", &with_gold)?])?;
    let transfer = "subscription transfer --api orders --from Keyed --to Gold";
    let error = system.fails(&words(transfer))?;
    assert!(error.contains("not deployed"), "{error}");
    system.ok(&words("deploy orders"))?;
    // Other changes of the draft are no obstacle.
    let draft = system.write("gold.yaml", &with_gold.replace(":1\n", ":1/next\n"))?;
    system.ok(&["apply", "-f", &draft])?;

    system.ok(&words("app create both"))?;
    let subscribe = "subscription create --api orders --app both --accept --plan";
    system.ok(&words(&format!("{subscribe} Keyed")))?;
    let duplicate = system.json(&words(&format!("{subscribe} Gold")))?;
    let outcomes = |flags: &str, code: i32| -> anyhow::Result<Vec<String>> {
        let ran = system.run(&words(&format!("{transfer} -o json{flags}")))?;
        assert_eq!(ran.code, code, "{}", ran.stderr);
        let rows = ran.json()?;
        let rows = rows.as_array().context("no list")?.iter();
        let rows = rows.map(|row| format!("{} {}", row["applicationName"], row["outcome"]));
        let mut rows: Vec<_> = rows.map(|row| row.replace('"', "")).collect();
        rows.sort();
        Ok(rows)
    };
    assert_eq!(outcomes(" --dry-run", 1)?, ["both failed", "web remaining"]);
    assert_eq!(outcomes("", 1)?, ["both failed", "web transferred"]);
    system.ok(&[
        "subscription",
        "close",
        duplicate["id"].as_str().context("no ID")?,
    ])?;
    assert_eq!(outcomes("", 0)?, ["both transferred"]);
    assert!(outcomes("", 0)?.is_empty());
    assert!(
        system
            .ok(&words("subscription list --app web"))?
            .contains("Gold")
    );

    let strict = "    - {name: Strict, security: api-key, selectionRule: \"{#request.headers['X-Tier'] != null}\"}\n";
    system.deploy("gold.yaml", &format!("{with_gold}{strict}"))?;
    let transfer = "subscription transfer --api orders --from Gold --to Strict";
    let error = system.fails(&words(transfer))?;
    let finding = "compared with Gold, the plan Strict has a new selection rule";
    assert!(error.contains(finding), "{error}");
    assert!(error.contains("--allow-breaking"), "{error}");
    system.ok(&words(&format!("{transfer} --allow-breaking")))?;
    Ok(())
}
