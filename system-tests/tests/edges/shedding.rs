//! What operators see when an edge sheds the work of an API.

use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http, wait_for};

use super::fixtures::{bundle, finding, listed, mock, relay_url, shop};
use crate::definitions::TIDEGATE;

#[test]
fn shedding_behind_a_relay_is_a_finding_a_metric_and_a_log_line() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let grant = bundle(&system, "relay", &["--relays"])?;
    let relay = system.add_edge("relay", &grant, &["--relay", "127.0.0.1:0"])?;
    let via = relay_url(&relay)?;
    let settings = ["--via", &via, "--memory-budget-mib", "16"];
    let edge = system.add_edge("fra", &bundle(&system, "fra", &[])?, &settings)?;
    eventually("the edge to follow the relay", TEST_TIMEOUT, || {
        Ok(listed(&system, "fra")?["relay"] == "relay")
    })?;
    let store = "{policy: data-cache, configuration: {resource: values, cacheKey: key, \
                 defaultOperation: SET, value: '{#request.content}'}}";
    let resources = "  resources: [{name: values, type: cache, configuration: {}}]\n";
    system.deploy(
        "shop.yaml",
        &(shop(&format!("{store}, {}", mock("stored"))) + resources),
    )?;

    let post = |bytes| http::request(edge.of("http")?, "POST", "/shop", &[], &vec![b'x'; bytes]);
    assert_eq!(post(1000)?.text(), "stored");
    // With its key, this exceeds half of the memory for caches.
    let shed = post(1024 * 1024 - 10)?;
    assert_eq!((shed.status, shed.header("retry-after")), (503, Some("1")));

    let found = wait_for("the finding", TEST_TIMEOUT, || {
        finding(&system, "API_OVERLOADED")
    })?;
    let expected = r#"the API "Shop" has used up its share of cache_memory on fra (1 shed"#;
    assert!(found.contains(expected), "{found}");
    let metrics = http::get(edge.of("technical")?, "/metrics")?.text();
    assert!(
        metrics.contains(",resource=\"cache_memory\"} 1\n"),
        "{metrics}"
    );
    eventually("the warning", TEST_TIMEOUT, || {
        let log = std::fs::read_to_string(system.data_dir().join("logs/fra.log"))?;
        Ok(log
            .lines()
            .any(|line| line.contains("tidegate.api.id") && line.contains("cache_memory")))
    })
}
