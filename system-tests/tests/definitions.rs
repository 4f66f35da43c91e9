//! API definitions that several suites use.

use std::{net::SocketAddr, path::Path, sync::LazyLock};

/// The `tidegate` binary under test; the others are in the same directory.
pub(crate) static TIDEGATE: LazyLock<String> = LazyLock::new(|| {
    let program = Path::new(env!("CARGO_BIN_EXE_tidegate-system-tests")).with_file_name("tidegate");
    let path = program.display().to_string();
    assert!(program.is_file(), "{path} is missing: run `make build`");
    path
});

/// Returns the stored fields of `get apis`. Health depends on the edges.
pub(crate) fn without_health(mut apis: serde_json::Value) -> serde_json::Value {
    for api in apis.as_array_mut().into_iter().flatten() {
        api["health"].take();
    }
    apis
}

/// A keyless API on a path, in native YAML.
pub(crate) fn keyless(name: &str, path: &str, upstream: SocketAddr) -> String {
    proxy(name, path, upstream, "", "")
}

/// A keyless API with extra lines in `spec`, indented by two.
pub(crate) fn keyless_with(name: &str, path: &str, upstream: SocketAddr, spec: &str) -> String {
    proxy(name, path, upstream, "", spec)
}

/// A keyless API with lines in `metadata` and `spec`, both indented by two.
pub(crate) fn proxy(
    name: &str,
    path: &str,
    upstream: SocketAddr,
    metadata: &str,
    spec: &str,
) -> String {
    format!(
        "apiVersion: tidegate/v1
kind: Api
metadata:
  name: {name}
{metadata}spec:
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
      endpoints:
        - name: first
          type: http-proxy
          configuration:
            target: http://{upstream}
  plans:
    - id: {name}-free
      name: Free
      security:
        type: key-less
      status: published
{spec}"
    )
}

/// An API that accepts only API keys.
pub(crate) fn keyed(name: &str, path: &str, upstream: SocketAddr) -> String {
    keyless(name, path, upstream)
        .replace("key-less", "api-key")
        .replace("Free", "Keyed")
}
