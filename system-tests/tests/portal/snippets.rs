//! The displayed `curl` lines work when a shell runs them.

use serde_json::Value;
use tidegate_testkit::System;

use super::visitor::{PUBLIC, Visitor, run, text};
use crate::{
    definitions::{TIDEGATE, keyed},
    users::caller::Caller,
};

const INBOX: &str = "---
apiVersion: tidegate/v1
kind: Api
metadata: {name: Inbox}
spec:
  type: message
  apiVersion: '1'
  visibility: public
  lifecycleState: published
  listeners: [{type: http, paths: [{path: /inbox}], entrypoints: [{type: http-post}]}]
  endpointGroups: [{name: all, type: mock, endpoints: [{name: one, type: mock}]}]
  plans: [{name: Free, status: published, security: {type: key-less}}]
";

#[test]
fn every_entrypoint_has_a_line_that_works() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let (admin, visitor) = (Caller::admin(&system)?, Visitor::anonymous(&system)?);
    let echo = visitor.api("Echo")?;
    assert_eq!(echo.urls[0], format!("http://{}/echo", system.edge(0)?));
    assert!(run(&echo.plans[0].snippets[0].text)?.contains("\"method\""));
    let home = visitor.get(&format!("/apis/Echo/pages/{}/content", echo.home_page_id))?;
    assert!(text(&home).contains("<table>"), "{home}");

    let events = visitor.api("SampleEvents")?;
    assert_eq!(events.entrypoints, ["sse", "http-get", "websocket"]);
    let lines = events.plans[0].snippets.iter();
    // A stream ends when its reader has.
    let starts = [
        (60, "data: hello"),
        (60, r#""content":"hello""#),
        (7, "hello"),
    ];
    for (snippet, (bytes, expected)) in lines.zip(starts) {
        let output = run(&format!("{} --max-time 60 | head -c {bytes}", snippet.text))?;
        assert!(output.contains(expected), "{}: {output}", snippet.text);
    }

    let header = "api-key\n        configuration: {enableCustomApiKeyHeader: true, apiKeyHeader: X-Shop-Key}";
    let path = "\"/it's-$HOME/[1]\"\n          host: shop.test";
    let shop = keyed("Shop", path, system.upstream()?).replace("api-key", header);
    admin.apply(&[&shop, PUBLIC, INBOX].concat(), "--deploy --wait")?;
    let post = &visitor.api("Inbox")?.plans[0].snippets[0].text;
    assert_eq!(run(&format!("{post} -w '%{{http_code}}'"))?, "202");
    admin.ok("app create till")?;
    admin.ok("sub create --api Shop --plan Keyed --app till --api-key key-of-the-till")?;
    // Consumers call what is deployed.
    admin.apply(&(shop.replace("shop.test", "next.test") + PUBLIC), "")?;
    let shown = visitor.api("Shop")?;
    assert!(shown.urls[0].starts_with("http://shop.test:"), "{shown:?}");
    let line = shown.plans[0].snippets[0]
        .text
        .replace("YOUR_API_KEY", "key-of-the-till");
    let output = run(&line)?;
    let echoed: Value = serde_json::from_str(&output).unwrap_or_default();
    assert_eq!(echoed["method"], "GET", "{line}: {output}");
    Ok(())
}

#[test]
fn an_api_with_only_routes_shows_their_urls() -> anyhow::Result<()> {
    let system = crate::users::caller::start()?;
    let manifests = "apiVersion: tidegate/v2
kind: Gateway
metadata: {name: eu.main}
spec: {tag: eu, ports: [{port: 80, boundPort: 8000, listeners: [{name: web, host: shop.test}]}]}
---
apiVersion: tidegate/v2
kind: Route
metadata: {name: eu.shop}
spec:
  tag: eu
  namespace: shop
  parents: [{gateway: eu.main, listener: web}]
  rules:
    - {matches: [{path: {prefix: /internal}}]}
    - {matches: [{path: {prefix: /orders}, method: POST}], api: orders}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: orders}
spec:
  tags: [eu]
  listeners: [{type: route, allow: [{cluster: eu, namespaces: [shop]}]}]
  plans: [{name: Free, security: key-less}]
";
    Caller::admin(&system)?.apply(&[manifests, PUBLIC].concat(), "--deploy")?;
    let shown = Visitor::anonymous(&system)?.api("orders")?;
    assert_eq!(shown.urls, ["http://shop.test/orders"]);
    assert_eq!(
        shown.plans[0].snippets[0].text,
        "curl -X 'POST' 'http://shop.test/orders'"
    );
    Ok(())
}
