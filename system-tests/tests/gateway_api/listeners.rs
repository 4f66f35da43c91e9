//! A protected route fails closed when its listener gets a host of another namespace.

use serde_json::json;

use super::fixture::{await_condition, await_status, guide, with_route};

/// An earlier rule for one host of the wider listener, and a keyless catch-all to the protected backend.
const OTHER_ROUTES: &str = "kubectl create namespace blog
kubectl apply -f - <<'YAML'
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: posts, namespace: blog}
spec:
  parentRefs: [{name: main, namespace: shop, sectionName: blog}]
  rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: other.test}}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: rest, namespace: shop}
spec:
  parentRefs: [{name: main}]
  rules: [{backendRefs: [{name: orders, port: 80}]}]
YAML";

fn set_host(host: &str) -> String {
    let only_blog = json!({"from": "Selector", "selector": {"matchLabels": {"kubernetes.io/metadata.name": "blog"}}});
    let patch = json!({"spec": {"listeners": [
        {"name": "web", "port": 80, "protocol": "HTTP", "hostname": host},
        {"name": "blog", "port": 80, "protocol": "HTTP", "hostname": "blog.example.test", "allowedRoutes": {"namespaces": only_blog}},
    ]}});
    format!("kubectl -n shop patch gateway/main --type merge -p '{patch}'")
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn a_widened_listener_keeps_the_old_host_and_opens_no_new_one() -> anyhow::Result<()> {
    with_route(|operator, gateway| {
        let [shop, blog, new] =
            ["shop.example.test", "blog.example.test", "new.example.test"].map(|it| ("Host", it));
        operator.sh(&format!("{}\n{OTHER_ROUTES}", set_host(shop.1)))?;
        await_status(gateway, &[blog], 302)?;
        operator.sh(&guide("Require a key")?)?;
        await_status(gateway, &[shop], 401)?;

        operator.sh(&set_host("*.example.test"))?;
        await_condition(
            operator,
            "httproute/orders",
            "tidegate.io/Programmed=False ProtectedRequests",
        )?;
        for (host, status) in [(shop, 401), (blog, 302), (new, 500)] {
            await_status(gateway, &[host], status)?;
        }

        operator.sh("kubectl -n blog delete httproute/posts")?;
        await_status(gateway, &[new], 401)
    })
}
