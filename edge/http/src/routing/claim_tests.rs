//! The control plane decides by [`ListenerClaim::takes_requests_from`] whether a deployment takes another API's requests.
//! That must be what the router does.

use proptest::prelude::{Strategy, prop, prop_assert_eq, proptest};
use tidegate_model::validate::ListenerClaim;

use super::{RouterBuilder, normalise};

const HOSTS: [&str; 8] = [
    "a.example",
    "a.example:443",
    "a.example:80",
    "b.example",
    "[::1]",
    "[::1]:443",
    "10.0.0.1",
    "10.0.0.1:443",
];

fn any_claim() -> impl Strategy<Value = ListenerClaim> {
    (
        prop::option::weighted(0.7, prop::sample::select(&HOSTS[..])),
        "(/(a|b|ab)){0,3}",
    )
        .prop_map(|(host, path)| ListenerClaim {
            api_id: String::new(),
            api_name: String::new(),
            host: host.map(str::to_owned),
            path: normalise(&path),
            has_brokers: false,
        })
}

/// Returns the index of the claim that a request is routed to.
fn route(claims: &[&ListenerClaim], host: &str, path: &str) -> Option<u32> {
    let mut builder = RouterBuilder::default();
    for (target, claim) in (0..).zip(claims) {
        builder.add(claim.host.as_deref(), &claim.path, target);
    }
    builder
        .build()
        .0
        .find(Some(host), path)
        .map(|found| found.target)
}

proptest! {
    #![proptest_config(proptest::test_runner::Config::with_cases(2000))]
    #[test]
    fn a_claim_takes_requests_exactly_when_the_router_gives_it_some(new in any_claim(), old in any_claim()) {
        let mut requests = HOSTS.iter().flat_map(|host| [(host, &new.path), (host, &old.path)]);
        // Of equal claims the first wins, and edges may see them in either order.
        let takes = requests.any(|(host, path)| route(&[&old], host, path).is_some() && route(&[&new, &old], host, path) == Some(0));
        // A shorter path on the same host takes nothing, but the two cannot both be stored.
        prop_assert_eq!(new.takes_requests_from(&old), takes || new.conflicts_with(&old));
    }
}
