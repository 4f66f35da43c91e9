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

    fn order(&self) -> (usize, usize, Reverse<usize>) {
        (self.host, self.kind, Reverse(self.path.len()))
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

    fn protects(&self, spec: &Spec) -> bool {
        spec.api.is_some() && self.consent(spec, spec.namespace) != Some(false)
    }

    fn shares(&self, spec: &Spec, namespace: &'static str) -> bool {
        spec.namespace == namespace || self.consent(spec, namespace) == Some(true)
    }

    /// Returns the rules that match a request, beginning with the best.
    fn matching(&self, host: &str, path: &str) -> Vec<&Spec> {
        let mut found = Vec::from_iter(self.routes.values().filter(|it| it.matches(host, path)));
        found.sort_by_key(|it| (it.order(), it.created));
        found
    }

    /// Whether a rule of a wider listener keeps the request from `found`.
    fn is_guarded(&self, rules: &[&Spec], listener: usize, found: &Spec) -> bool {
        let fails_closed = |it: &Spec| {
            it.api.is_some()
                && !self.protects(it)
                && found.api.is_none()
                && it.namespace == found.namespace
        };
        let guards = (listener + 1..3).flat_map(|wider| {
            [
                best(rules, wider, |it| self.protects(it)),
                best(rules, wider, fails_closed),
            ]
        });
        guards.flatten().any(|guard| {
            let is_permitted = self.protects(found) || self.shares(guard, found.namespace);
            guard.api != found.api && (!is_permitted || guard.order() <= found.order())
        })
    }

    /// Returns the best rule that has the consents which it and its listener need.
    fn permitted<'a>(&self, rules: &[&'a Spec], listener: usize) -> Option<&'a Spec> {
        let protected = |listener: usize| best(rules, listener, |it| self.protects(it));
        let last = (listener..3)
            .find(|it| self.owners[*it].is_none())
            .unwrap_or(2);
        let mut wider = (listener + 1..=last).filter_map(protected);
        let own = protected(listener).or(best(rules, listener, |it| it.api.is_some()));
        wider
            .find(|it| !self.shares(it, self.owners[listener].unwrap()))
            .or(best(rules, listener, |it| {
                own.is_none_or(|own| self.shares(own, it.namespace))
            }))
    }

    fn response<'a>(&self, mut rules: Vec<&'a Spec>, listener: usize) -> &'a str {
        while let Some(found) = self.permitted(&rules, listener) {
            match (self.is_guarded(&rules, listener, found), found.api) {
                (true, Some(_)) => break,
                (true, None) => {
                    rules.retain(|it| it.api.is_some() || it.namespace != found.namespace)
                }
                (false, Some(_)) if self.consent(found, found.namespace) != Some(true) => {
                    return "500";
                }
                (false, _) => return &found.id,
            }
        }
        "404"
    }
}

fn best<'a>(
    rules: &[&'a Spec],
    listener: usize,
    select: impl Fn(&Spec) -> bool,
) -> Option<&'a Spec> {
    rules
        .iter()
        .copied()
        .find(|it| it.listener == listener && select(it))
}

#[test]
fn random_changes_give_the_results_of_a_naive_matcher() {
    let (edge, mut model) = (RoutedEdge::serving(json!([])), Model::default());
    let (mut random, mut overridden) = (StdRng::seed_from_u64(1), 0);
    for step in 0..600 {
        model.change(step, &edge, &mut random);
        for host in ["a.x.test", "b.x.test", "y.test"] {
            for path in PATHS {
                let listener = (0..3).find(|it| covers(*it, host)).unwrap();
                let rules = model.matching(host, path);
                let standard = best(&rules, listener, |_| true);
                let expected = model.response(rules, listener);
                overridden +=
                    usize::from(standard.is_some_and(|it| it.api.is_none() && it.id != expected));
                let found = edge.winner(&format!("GET {path}"), &[("Host", host)]);
                assert_eq!(found, expected, "step {step}, {host}{path}: {model:#?}");
            }
        }
    }
    assert!(overridden > 0, "protection has decided no request");
}
