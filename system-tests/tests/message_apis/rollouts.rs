//! Rollouts of a message API.

use serde_json::json;
use tidegate_testkit::http;

use super::fixture::{Api, Edge, contents};
use crate::{rollouts::fixture::roll_out, secrets::fixture::step};

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_version_whose_stream_fails_after_status_200_is_rolled_back() -> anyhow::Result<()> {
    let edge = Edge::start(&[Api::mock("feed", "old", 1)])?;
    let subscribe = || {
        let response = http::get_with(edge.address, "/feed", &[("Accept", "text/event-stream")])?;
        assert_eq!(response.status, 200);
        Ok(())
    };
    let failing =
        Api::mock("feed", "no XML", 1).steps("subscribe", &[step("xml-json", &json!({}))]);
    let status = roll_out(
        &edge.system,
        ("feed", &failing.0.to_string()),
        "1h",
        subscribe,
    )?;
    assert!(
        status["state"] == "rolled-back" && status["reason"].to_string().contains("most with XML_"),
        "{status:#}"
    );

    let good = Api::mock("feed", "new", 1).0.to_string();
    let status = roll_out(&edge.system, ("feed", &good), "2s", subscribe)?;
    assert_eq!(status["state"], "completed", "{status:#}");
    assert_eq!(contents(&edge.page("/feed?limit=1", "reader")?), ["new"]);
    Ok(())
}
