//! Routes whose listeners are renamed or removed.

use super::fixture::{API, BACKEND, Fixture, HTTP, ROUTE};

const RENAMED: &str = "{name: other, port: 80, protocol: HTTP}";

/// Gives a protected route one `parentRef`, and returns the listeners of its manifest.
fn attach(f: &mut Fixture, parent: &str) -> Vec<String> {
    let rules = format!("rules: [{{filters: [{API}], {BACKEND}}}]");
    f.spec(ROUTE, &format!("parentRefs: [{{{parent}}}], {rules}"));
    f.reconcile();
    let parents = f.routes.values().flat_map(|it| &it.parents);
    parents.map(|it| it.listener.clone()).collect()
}

#[test]
fn renaming_a_listener_changes_no_manifest() {
    let mut f = Fixture::new();
    f.rule(BACKEND);
    let before = (f.manifest().clone(), f.route().clone());
    f.gateway(RENAMED, "");
    f.reconcile();
    assert_eq!((f.manifest().clone(), f.route().clone()), before);
}

#[test]
fn a_protected_route_keeps_only_the_parents_that_it_has_lost() {
    let (mut f, web) = (Fixture::new(), "name: main, sectionName: web");
    assert!(attach(&mut f, "name: main, sectionName: never").is_empty());
    assert_eq!(attach(&mut f, web), ["80"]);
    f.gateway(RENAMED, "");
    assert_eq!(attach(&mut f, web), ["detached:80"]);
    f.check(ROUTE, "/parents/0", "Accepted=False/NoMatchingParent");
    assert_eq!(
        attach(&mut f, "kind: ListenerSet, name: deleted"),
        ["detached:80"]
    );
    f.gateway(HTTP, "");
    assert_eq!(attach(&mut f, web), ["80"]);
    f.spec(
        "Gateway shop/foreign",
        &format!("gatewayClassName: other, listeners: [{HTTP}]"),
    );
    assert!(attach(&mut f, "name: foreign").is_empty());
}

#[test]
fn allowed_routes_evict_a_protected_route_whatever_parent_it_names() {
    let closed = "protocol: HTTP, allowedRoutes: {namespaces: {from: Selector}}";
    for listeners in [
        format!("{{name: web, port: 80, {closed}}}"),
        format!("{{name: web, port: 81, {closed}}}"),
        format!("{{name: web, port: 80, {closed}}}, {{name: b, port: 81, protocol: HTTP}}"),
    ] {
        for parent in ["name: main, sectionName: web", "name: missing"] {
            let mut f = Fixture::new();
            assert_eq!(attach(&mut f, "name: main"), ["80"]);
            assert_eq!(attach(&mut f, parent).len(), 1);
            f.gateway(&listeners, "");
            assert!(attach(&mut f, parent).is_empty(), "{listeners} {parent}");
        }
    }
}

#[test]
fn allowed_listeners_evict_the_protected_routes_of_a_set() {
    let (mut f, parent) = (Fixture::new(), "kind: ListenerSet, name: own");
    let listener = |host: &str| format!("{{name: a, port: 80, protocol: HTTP, hostname: {host}}}");
    let set = |gateway: &str| {
        format!(
            "parentRef: {{name: {gateway}}}, listeners: [{}]",
            listener("b.test")
        )
    };
    f.gateway(
        &listener("a.test"),
        "allowedListeners: {namespaces: {from: All}}",
    );
    f.spec("ListenerSet shop/own", &set("main"));
    assert_eq!(attach(&mut f, parent), ["shop/own/80/b.test"]);
    f.spec("ListenerSet shop/own", &set("missing"));
    assert_eq!(attach(&mut f, parent), ["detached:shop/own/80/b.test"]);
    f.spec("ListenerSet shop/own", &set("main"));
    f.gateway(&listener("a.test"), "");
    assert!(attach(&mut f, parent).is_empty());
}
