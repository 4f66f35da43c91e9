//! After any sequence of changes, the edge selects the rule that a naive reading of precedence and protection gives.

use std::{cmp::Reverse, collections::BTreeMap};

use rand::{prelude::*, rngs::StdRng};
use serde_json::{Value, json};
use tidegate_model::gateway::host_matches;

use super::fixture::{RoutedEdge, apis, consenting, route_on, rule};

const NAMESPACES: [&str; 3] = ["red", "green", "blue"];
const APIS: [&str; 2] = ["one", "two"];
const PATHS: [&str; 4] = ["/", "/a", "/a/b", "/ab"];
/// Both lists begin with the most specific. Each host has a listener, whose name is its index.
const HOSTS: [Option<&str>; 3] = [Some("a.x.test"), Some("*.x.test"), None];
const KINDS: [&str; 3] = ["exact", "regex", "prefix"];

/// A Route with one rule.
#[derive(Debug)]
struct Spec {
    id: String,
    namespace: &'static str,
    listener: usize,
    host: usize,
    kind: usize,
    path: &'static str,
    created: u8,
    api: Option<&'static str>,
}

fn covers(pattern: usize, host: &str) -> bool {
    HOSTS[pattern].is_none_or(|it| host_matches(it, host))
}

fn pick(random: &mut StdRng, values: &[&'static str]) -> &'static str {
    values[random.random_range(0..values.len())]
}

impl Spec {
    fn random(id: String, random: &mut StdRng) -> Self {
        let listener = random.random_range(0..3);
        Self {
            id,
            namespace: pick(random, &NAMESPACES),
            listener,
            host: random.random_range(0..=listener),
            kind: random.random_range(0..5_usize).min(2),
            path: pick(random, &PATHS),
            created: random.random_range(0..3),
            api: random.random_bool(0.4).then(|| pick(random, &APIS)),
        }
    }

    fn document(&self) -> Value {
        let rules = json!([rule(
            &self.id,
            json!({"path": {(KINDS[self.kind]): self.path}})
        )]);
        let mut route = route_on(
            &self.listener.to_string(),
            HOSTS[self.host].as_slice(),
            self.namespace,
            rules,
        );
        route["rules"][0]["api"] = json!(self.api);
        route["rank"] = json!({"createdMs": self.created});
        route
    }

    fn matches(&self, host: &str, path: &str) -> bool {
        let is_below = self.path == "/" || path.starts_with(&format!("{}/", self.path));
        covers(self.host, host) && (path == self.path || (KINDS[self.kind] == "prefix" && is_below))
    }
}

#[derive(Debug, Default)]
struct Model {
    routes: BTreeMap<String, Spec>,
    /// Of the served APIs.
    consents: BTreeMap<&'static str, [&'static str; 2]>,
    /// Of the listeners.
    owners: [Option<&'static str>; 3],
}

impl Model {
    fn change(&mut self, step: usize, edge: &RoutedEdge, random: &mut StdRng) {
        let id = format!("r{}", random.random_range(0..16));
        match step % 8 {
            0 => {
                self.owners =
                    [(); 3].map(|()| random.random_bool(0.6).then(|| pick(random, &NAMESPACES)));
                let listener = |at: usize| json!({"name": at.to_string(), "host": HOSTS[at], "namespace": self.owners[at]});
                edge.set_listeners(&(0..3).map(listener).collect());
            }
            3 => {
                self.consents = APIS
                    .map(|id| (id, [(); 2].map(|()| pick(random, &NAMESPACES))))
                    .into();
                self.consents.retain(|_, _| random.random_bool(0.8));
                edge.set_apis(&apis(
                    self.consents.iter().map(|(id, to)| consenting(id, to)),
                ));
            }
            6 => {
                self.routes.remove(&id);
                edge.change(|it| it.routes.remove(id.as_str()));
            }
            _ => {
                let spec = Spec::random(id.clone(), random);
                assert!(edge.put(&id, &spec.document()).is_empty());
                self.routes.insert(id, spec);
            }
        }
    }

    fn consent(&self, spec: &Spec, namespace: &'static str) -> Option<bool> {
        Some(self.consents.get(spec.api?)?.contains(&namespace))
    }

    fn best(&self, listener: usize, host: &str, path: &str, only_protected: bool) -> Option<&Spec> {
        let protects =
            |it: &Spec| it.api.is_some() && self.consent(it, it.namespace) != Some(false);
        let matching = self
            .routes
            .values()
            .filter(|it| it.listener == listener && it.matches(host, path));
        matching
            .filter(|it| !only_protected || protects(it))
            .min_by_key(|it| (it.host, it.kind, Reverse(it.path.len()), it.created))
    }

    /// Whether a protected rule of a wider listener keeps the request from `found`.
    fn is_guarded(&self, found: &Spec, host: &str, path: &str) -> bool {
        let order = |it: &Spec| (it.host, it.kind, Reverse(it.path.len()));
        let protects = found.api.is_some() && self.consent(found, found.namespace) != Some(false);
        let wider = (0..3).filter(|it| covers(*it, host)).skip(1);
        wider
            .filter_map(|it| self.best(it, host, path, true))
            .any(|guard| {
                let is_permitted = protects
                    || guard.namespace == found.namespace
                    || self.consent(guard, found.namespace) == Some(true);
                guard.api != found.api && (!is_permitted || order(guard) <= order(found))
            })
    }

    /// Returns the winner by the standard, and the protected rule that overrides it.
    fn select(&self, host: &str, path: &str) -> [Option<&Spec>; 2] {
        let listener = (0..3).find(|it| covers(*it, host)).unwrap();
        let winner = self.best(listener, host, path, false);
        let last = (listener..3)
            .find(|it| self.owners[*it].is_none())
            .unwrap_or(2);
        let order = (listener + 1..=last).chain([listener]);
        let denied = self
            .routes
            .values()
            .filter(|it| it.listener == listener && it.api.is_some() && it.matches(host, path))
            .min_by_key(|it| (it.host, it.kind, Reverse(it.path.len()), it.created));
        let mut protected = order.filter_map(|it| {
            self.best(it, host, path, true)
                .or(denied.filter(|_| it == listener))
        });
        let overriding = protected.find(|it| {
            let taker = match it.listener == listener {
                true => winner.unwrap().namespace,
                false => self.owners[listener].unwrap(),
            };
            taker != it.namespace && self.consent(it, taker) != Some(true)
        });
        [winner, overriding]
    }
}

#[test]
fn random_changes_give_the_results_of_a_naive_matcher() {
    let (edge, mut model) = (RoutedEdge::serving(json!([])), Model::default());
    let (mut random, mut overridden) = (StdRng::seed_from_u64(1), 0);
    for step in 0..200 {
        model.change(step, &edge, &mut random);
        for host in ["a.x.test", "b.x.test", "y.test"] {
            for path in PATHS {
                let [winner, overriding] = model.select(host, path);
                overridden += usize::from(overriding.is_some());
                let expected = match overriding.or(winner) {
                    None => "404",
                    Some(it) if model.is_guarded(it, host, path) => "404",
                    Some(it)
                        if it.api.is_some() && model.consent(it, it.namespace) != Some(true) =>
                    {
                        "500"
                    }
                    Some(it) => it.id.as_str(),
                };
                let found = edge.winner(&format!("GET {path}"), &[("Host", host)]);
                assert_eq!(found, expected, "step {step}, {host}{path}: {model:#?}");
            }
        }
    }
    assert!(overridden > 0, "protection has decided no request");
}
