//! Installs the compared implementations.

use std::{net::SocketAddr, path::Path};

use serde_json::{Value, json};
use tidegate_testkit::{Image, TestCluster, installed};

const SOURCES: &str = env!("CARGO_MANIFEST_DIR");
/// The port of the Gateway, which Traefik needs as an entry point too.
const PORT: u16 = 8000;

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Contender {
    Tidegate,
    Traefik,
}

impl Contender {
    /// Returns its name on the command line, which is also that of its GatewayClass.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Tidegate => "tidegate",
            Self::Traefik => "traefik",
        }
    }

    pub(super) fn image(self, programs: &Path) -> anyhow::Result<Image> {
        Ok(match self {
            Self::Tidegate => Image::tidegate(env!("CARGO_PKG_VERSION"), programs),
            Self::Traefik => Image::of_program("traefik", &installed("traefik")?),
        })
    }

    /// Returns the status that the existing routes get beforehand. Traefik writes five statuses a second, and serves
    /// no route until it has written all.
    pub(super) fn initial_status(self) -> Option<Value> {
        let conditions = ["Accepted", "ResolvedRefs"].map(|name| {
            json!({"type": name, "status": "True", "reason": name, "message": "", "observedGeneration": 1,
                "lastTransitionTime": "2000-01-01T00:00:00Z"})
        });
        let parent = json!({"parentRef": {"name": "main"}, "controllerName": "traefik.io/gateway-controller",
            "conditions": conditions});
        matches!(self, Self::Traefik).then(|| json!({"parents": [parent]}))
    }

    /// Installs it with the Gateway `main`, and returns the address of that.
    pub(super) fn install(self, cluster: &TestCluster) -> anyhow::Result<SocketAddr> {
        cluster.sh(&match self {
            Self::Tidegate => format!(
                "helm install tidegate '{SOURCES}/../deploy/helm/tidegate' -n tidegate --create-namespace --wait \
                 --set image.repository=registry.example.com/tidegate,gatewayApi.enabled=true \
                 --set control.replicas=1,edge.replicas=1,edge.service.type=ClusterIP"
            ),
            Self::Traefik => format!("kubectl apply -f '{SOURCES}/src/gateway_api/traefik.yaml'"),
        })?;
        let gateway = json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "metadata": {"name": "main"},
            "spec": {"gatewayClassName": self.name(), "listeners": [{"name": "web", "port": PORT, "protocol": "HTTP"}]}});
        // With an index instead of `*`, kubectl fails on an empty list.
        let host = cluster.sh(&format!(
            "echo '{gateway}' | kubectl create -f - > /dev/null
             address='jsonpath={{.status.addresses[*].value}}'
             kubectl wait gateway/main --for $address --timeout 9m > /dev/null
             kubectl get gateway/main -o $address"
        ))?;
        Ok(SocketAddr::new(host.parse()?, PORT))
    }
}
