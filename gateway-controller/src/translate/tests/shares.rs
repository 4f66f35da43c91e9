use super::fixture::{Fixture, GATEWAY, HTTP};

const OTHER_PORT: &str = "{name: other, port: 81, protocol: HTTP}";

fn add(f: &mut Fixture, id: &str) {
    f.spec(
        id,
        &format!("gatewayClassName: tidegate, listeners: [{HTTP}]"),
    );
    f.reconcile();
}

#[test]
fn a_namespace_has_a_share_of_the_ports() {
    let mut f = Fixture::new();
    f.settings.namespace_share_percent = 20;
    add(&mut f, "Gateway shop/second");

    // An older Gateway takes no port from a younger one, but can replace its own.
    f.gateway(&format!("{OTHER_PORT}, {HTTP}"), "");
    f.reconcile();
    f.check(GATEWAY, "/listeners/0", "Accepted=False/PortUnavailable");
    f.check(GATEWAY, "/listeners/1", "Programmed=True");
    f.check("Gateway shop/second", "", "Programmed=True");
    f.gateway(OTHER_PORT, "");
    f.reconcile();
    f.check(GATEWAY, "/listeners/0", "Programmed=True");

    // A rejected Gateway keeps its Service, whose port still counts.
    f.gateway(HTTP, "infrastructure: {parametersRef: {name: a}}");
    for (id, expected) in [
        ("Gateway shop/third", "Accepted=False/PortUnavailable"),
        ("Gateway team/first", "Programmed=True"),
    ] {
        add(&mut f, id);
        f.check(id, "/listeners/0", expected);
    }
}

#[test]
fn a_namespace_has_a_share_of_the_gateways() {
    let mut f = Fixture::new();
    f.settings.ports = 10000..=19999;
    f.settings.namespace_share_percent = 1;
    for number in 2..=11 {
        add(&mut f, &format!("Gateway shop/g{number}"));
    }
    f.check("Gateway shop/g10", "", "Programmed=True");
    f.check(
        "Gateway shop/g11",
        "",
        "Accepted=False/NamespaceLimitExceeded",
    );
}
