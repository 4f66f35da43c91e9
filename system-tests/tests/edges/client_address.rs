//! Whom an edge takes for the client.

use tidegate_testkit::{System, http};

use super::fixtures::{join, listed};
use crate::definitions::{TIDEGATE, keyless_with};

#[test]
fn only_a_listed_proxy_gets_a_client_past_an_allow_list() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let unlisted = join(&system, "unlisted", &[])?;
    let open = join(&system, "open", &["--trusted-proxies", "0.0.0.0/0"])?;
    assert_eq!(listed(&system, "open")?["trustsAllClients"], true);
    let flows = "  flows: [{request: [{policy: ip-filtering, configuration: {whitelistIps: [192.0.2.1, 127.0.0.1]}}]}]\n";
    let shop = keyless_with("Shop", "/shop", system.upstream()?, flows);
    system.deploy("shop.yaml", &shop)?;
    for (edge, expected) in [(system.edge(0)?, 200), (open, 200), (unlisted, 403)] {
        assert_eq!(http::get(edge, "/shop")?.status, 200);
        let forwarded = http::get_with(edge, "/shop", &[("X-Forwarded-For", "192.0.2.1")])?;
        assert_eq!(forwarded.status, expected, "{edge}");
    }
    Ok(())
}
