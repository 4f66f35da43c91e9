//! A whole system whose edge has one worker, with the APIs that are measured.

use std::net::SocketAddr;

use anyhow::Context as _;
use tidegate_testkit::{System, http};

use super::load::Target;

/// One worker each: CPU per request is compared, not the number of threads.
const ONE_WORKER: &[(&str, &str)] = &[("TIDEGATE_WORKERS", "1"), ("TIDEGATE_ACCESS_LOG", "off")];

/// Headers, and a limit that is never reached.
const POLICIES: &str = "  flows:
    - name: governed
      request:
        - name: limit
          policy: rate-limit
          configuration:
            rate:
              limit: 100000000
              periodTime: 1
              periodTimeUnit: MINUTES
        - name: header
          policy: transform-headers
          configuration:
            addHeaders:
              - name: X-Bench
                value: yes
";

/// The edge under measurement.
#[derive(Debug)]
pub(crate) struct Edge {
    /// A pass-through API.
    pub plain: Target,
    /// An API with an API key, a rate limit and a policy for headers.
    pub with_policies: Target,
    /// The same target over TLS.
    pub encrypted: Target,
    /// Stopped when dropped.
    system: System,
}

impl Edge {
    /// Starts the system that the program `tidegate` runs, in front of `upstream`.
    pub(crate) fn start(tidegate: &str, upstream: SocketAddr) -> anyhow::Result<Self> {
        Self::start_with(tidegate, upstream, &[])
    }

    /// Starts the edge with its counters in the Redis at the given address.
    pub(crate) fn start_with_redis(
        tidegate: &str,
        upstream: SocketAddr,
        redis: SocketAddr,
    ) -> anyhow::Result<Self> {
        let url = format!("redis://{redis}");
        let store = [
            ("TIDEGATE_RATE_LIMIT_STORE", "redis"),
            ("TIDEGATE_RATE_LIMIT_REDIS", &url),
        ];
        Self::start_with(tidegate, upstream, &store)
    }

    /// Starts the edge with a collector, and returns it with a pass-through API that traces every request.
    pub(crate) fn start_traced(
        tidegate: &str,
        upstream: SocketAddr,
        collector: SocketAddr,
    ) -> anyhow::Result<(Self, Target)> {
        let edge = Self::start_with(
            tidegate,
            upstream,
            &[(
                "OTEL_EXPORTER_OTLP_ENDPOINT",
                &format!("http://{collector}"),
            )],
        )?;
        let tracing = "  analytics: {tracing: {enabled: true}}\n";
        edge.system.deploy(
            "traced.yaml",
            &definition("Traced", "/traced", upstream, "key-less", tracing),
        )?;
        let traced = Target::new(
            "Tidegate",
            edge.system.edge(0)?,
            "/traced/",
            edge.system.pid("edge-1")?,
        );
        Ok((edge, traced))
    }

    /// Returns the sum of all series of a metric.
    pub(crate) fn total(&self, metric: &str) -> anyhow::Result<u64> {
        let text = http::get(self.system.address("edges", 0, "technical")?, "/metrics")?.text();
        let series = text.lines().filter(|line| line.starts_with(metric));
        Ok(series
            .filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
            .sum())
    }

    fn start_with(
        tidegate: &str,
        upstream: SocketAddr,
        environment: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        let environment = [ONE_WORKER, environment].concat();
        let system = System::start_with(tidegate, &["--no-sample"], &environment)?;
        let plain = definition("Plain", "/plain", upstream, "key-less", "");
        system.deploy("plain.yaml", &plain)?;
        let with_policies = definition("Governed", "/governed", upstream, "api-key", POLICIES);
        system.deploy("governed.yaml", &with_policies)?;
        system.ok(&["app", "create", "bench"])?;
        let subscription = system.json(&[
            "subscription",
            "create",
            "--api",
            "Governed",
            "--plan",
            "Plan",
            "--app",
            "bench",
        ])?;
        let key = subscription["apiKey"].as_str().context("a key is shown")?;

        let address = system.edge(0)?;
        let pid = system.pid("edge-1")?;
        let target = |name: &str, path| Target::new(name, address, path, pid);
        let with_policies = target("Tidegate, API key + rate limit + headers", "/governed/")
            .with_header("X-Gravitee-Api-Key", key);
        Ok(Self {
            plain: target("Tidegate, keyless pass-through", "/plain/"),
            encrypted: with_policies.encrypted(system.address("edges", 0, "https")?),
            with_policies,
            system,
        })
    }
}

fn definition(name: &str, path: &str, upstream: SocketAddr, security: &str, flows: &str) -> String {
    format!(
        "apiVersion: tidegate/v1
kind: Api
metadata:
  name: {name}
spec:
  type: proxy
  apiVersion: '1.0'
  listeners:
    - type: http
      paths:
        - path: {path}
      entrypoints:
        - type: http-proxy
  endpointGroups:
    - name: default
      type: http-proxy
      sharedConfiguration:
        http:
          maxConcurrentConnections: 100
      endpoints:
        - name: upstream
          type: http-proxy
          inheritConfiguration: true
          configuration:
            target: http://{upstream}
  plans:
    - name: Plan
      security:
        type: {security}
      status: published
{flows}"
    )
}
