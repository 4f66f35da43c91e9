//! The JavaScript that the manual gives for Groovy. The rows of its table form one script.

use std::{fs, process::Command};

use anyhow::{Context as _, ensure};

use super::page::read_page;
use crate::definitions::TIDEGATE;

const MANIFESTS: &str = r#"
apiVersion: tidegate/v2
kind: Api
metadata: {name: orders}
spec:
  path: /orders
  target: http://orders.test
  plans: [{name: Open, security: key-less}]
  flows:
    - request:
        - policy: javascript
          configuration: {readContent: true, overrideContent: true, script: SCRIPT}
        - policy: transform-headers
          configuration: {addHeaders: [{name: X-Next, value: "{#context.attributes['page'] + 1}"}]}
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: orders}
spec:
  api: orders
  cases:
    - name: rewrites an order
      request: {method: POST, path: "/orders?page=3", headers: {X-Tenant: a-b-c}, json: {items: [{id: 7}]}}
      expect:
        upstream:
          headers: {X-Seen: by a-b-c, X-Next: "4"}
          jsonPaths: {$.ids: [7], $.tenant: a_b_c, $.valid: true}
    - name: has a default, and matches the whole text
      request: {method: POST, path: /orders, headers: {X-Tenant: a1}, json: {items: [{id: 7}]}}
      expect: {upstream: {headers: {X-Next: "2"}, jsonPaths: {$.valid: false}}}
    - name: rejects an empty list
      request: {method: POST, path: /orders, headers: {X-Tenant: a}, json: {items: []}}
      expect: {status: 400}
"#;

#[test]
fn the_javascript_for_groovy_works_as_written() -> anyhow::Result<()> {
    let page = read_page("docs/guides/groovy-scripts.md")?;
    let (_, table) = page
        .split_once("| Groovy | JavaScript |\n| --- | --- |\n")
        .context("the guide has no table")?;
    let statements: Vec<&str> = table
        .lines()
        .map_while(|row| row.split('`').nth(3))
        .collect();
    let script = serde_json::to_string(&statements.join("\n").replace("\\|", "|"))?;
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("orders.yaml");
    fs::write(&file, MANIFESTS.replace("SCRIPT", &script))?;
    let output = Command::new(&*TIDEGATE)
        .args(["test", "-f"])
        .arg(file)
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(())
}
