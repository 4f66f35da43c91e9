//! A definition serves requests alike before and after its conversion to `tidegate/v2`.

use serde_json::{Value, json};
use tidegate_check::edition::{convert_to_v2, read_unchecked};
use tidegate_edge_testkit::definition::{add_header, api};
use tidegate_model::SourceDocument;

use crate::{client::send, edge::Edge, upstream::Upstream};

/// Returns the statuses of four POST requests.
fn statuses(manifest: &Value) -> [u16; 4] {
    let Ok(SourceDocument::Api(read)) = read_unchecked(manifest.clone()) else {
        panic!("{manifest}");
    };
    let edge = Edge::serving(vec![read.canonical]);
    [(); 4].map(|()| send(edge.address, "POST", "/a", &[], "order").status)
}

#[test]
fn a_converted_api_keeps_the_behaviour_that_the_new_defaults_would_change() {
    let (dead, alive) = (Upstream::scripted(|_, _| false), Upstream::echo("alive"));
    let mut repeats = api("a", "/a", &[&dead.url(), &alive.url()]);
    repeats["failover"] = json!({"enabled": true});
    let mut step = add_header("X-Tier", "gold");
    step["condition"] = json!("{T(java.lang.Integer).parseInt(#request.method) == 1}");
    let mut skips = api("a", "/a", &[&alive.url()]);
    skips["flows"] = json!([{"request": [step]}]);

    for spec in [repeats, skips] {
        let mut manifest = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": spec});
        assert_eq!(statuses(&manifest), [200; 4]);
        let converted = convert_to_v2(manifest.clone());
        assert_eq!(converted.rejected, []);
        assert_eq!(statuses(&converted.manifest), [200; 4]);
        manifest["apiVersion"] = json!("tidegate/v2");
        assert_ne!(statuses(&manifest), [200; 4]);
    }
}
