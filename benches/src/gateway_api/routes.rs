//! Writes HTTPRoutes, and calls them. Route N has the host `rN.test`.

use std::{
    net::{Ipv4Addr, SocketAddr},
    panic::resume_unwind,
    thread,
    time::{Duration, Instant},
};

use anyhow::ensure;
use serde_json::{Value, json};
use tidegate_testkit::{TEST_TIMEOUT, TestCluster, eventually, http};

pub(super) const BACKENDS: [&str; 2] = ["blue", "green"];
pub(super) const TIMEOUT: Duration = Duration::from_secs(1200);
const WRITERS: usize = 4;
const COLLECTION: &str = "/apis/gateway.networking.k8s.io/v1/namespaces/default/httproutes";

/// A client of the API server that starts no process for a call.
pub(super) struct Routes {
    proxy: SocketAddr,
}

impl Routes {
    pub(super) fn connect(cluster: &TestCluster) -> anyhow::Result<Self> {
        let proxy = SocketAddr::from((Ipv4Addr::LOCALHOST, 8001));
        cluster.sh(&format!(
            "kubectl proxy --port {} &> /dev/null &",
            proxy.port()
        ))?;
        eventually("kubectl proxy", TEST_TIMEOUT, || {
            Ok(http::get(proxy, COLLECTION)?.status == 200)
        })?;
        Ok(Self { proxy })
    }

    /// Creates the first `count` routes, each with `status`.
    pub(super) fn create_all(&self, count: usize, status: Option<&Value>) -> anyhow::Result<()> {
        let write = |first: usize| -> anyhow::Result<()> {
            for route in (first..count).step_by(WRITERS) {
                self.create(route)?;
                if let Some(status) = status {
                    self.patch(&format!("/r{route}/status"), &json!({"status": status}))?;
                }
            }
            Ok(())
        };
        thread::scope(|scope| {
            let writers =
                Vec::from_iter((0..WRITERS).map(|first| scope.spawn(move || write(first))));
            writers
                .into_iter()
                .try_for_each(|it| it.join().unwrap_or_else(|panic| resume_unwind(panic)))
        })
    }

    /// Creates a route to the first backend.
    pub(super) fn create(&self, route: usize) -> anyhow::Result<()> {
        let object = json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute",
            "metadata": {"name": format!("r{route}")},
            "spec": {"parentRefs": [{"name": "main"}], "hostnames": [host(route)], "rules": rules(BACKENDS[0])}});
        self.call("POST", "", "application/json", &object)
    }

    pub(super) fn set_backend(&self, route: usize, backend: &str) -> anyhow::Result<()> {
        self.patch(
            &format!("/r{route}"),
            &json!({"spec": {"rules": rules(backend)}}),
        )
    }

    fn patch(&self, path: &str, patch: &Value) -> anyhow::Result<()> {
        self.call("PATCH", path, "application/merge-patch+json", patch)
    }

    fn call(&self, method: &str, path: &str, media_type: &str, body: &Value) -> anyhow::Result<()> {
        let (target, headers) = (
            format!("{COLLECTION}{path}"),
            [("Content-Type", media_type)],
        );
        let response = http::request(
            self.proxy,
            method,
            &target,
            &headers,
            &serde_json::to_vec(body)?,
        )?;
        ensure!(
            response.status < 300,
            "{method} {target}: {}",
            response.text()
        );
        Ok(())
    }
}

fn host(route: usize) -> String {
    format!("r{route}.test")
}

fn rules(backend: &str) -> Value {
    json!([{"matches": [{"path": {"value": "/orders"}}], "backendRefs": [{"name": backend, "port": 80}]}])
}

/// Calls a route on a new connection, and returns the body of a 200.
pub(super) fn get(gateway: SocketAddr, route: usize) -> Option<String> {
    let response = http::get_with(gateway, "/orders/7", &[("Host", &host(route))]).ok()?;
    (response.status == 200).then(|| response.text())
}

/// Waits until `backend` responds on a route. The pauses grow, so that polling takes little from a slow gateway.
pub(super) fn await_backend(
    gateway: SocketAddr,
    route: usize,
    backend: &str,
) -> anyhow::Result<()> {
    let (start, quoted) = (Instant::now(), format!("\"{backend}\""));
    while !get(gateway, route).is_some_and(|body| body.contains(&quoted)) {
        ensure!(
            start.elapsed() < TIMEOUT,
            "route {route} does not reach {backend}"
        );
        thread::sleep(Duration::from_millis(1).max(start.elapsed() / 50));
    }
    Ok(())
}
