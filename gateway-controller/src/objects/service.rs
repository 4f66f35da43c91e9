//! Services, both backends and those that the controller creates.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use serde::Deserialize;

/// The label that marks the Services of a GatewayClass.
pub(crate) const CLASS_LABEL: &str = "tidegate.io/gateway-class";
/// The annotation with the digest of the Service as the controller last applied it.
pub(crate) const DIGEST_ANNOTATION: &str = "tidegate.io/digest";
pub(crate) const LOAD_BALANCER: &str = "LoadBalancer";

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Service {
    pub metadata: ServiceMetadata,
    pub spec: ServiceSpec,
    pub status: ServiceStatus,
}

impl Service {
    /// Drops the fields that are read only of the controller's own Services.
    pub(super) fn compact(mut self) -> Self {
        if !self.metadata.labels.contains_key(CLASS_LABEL) {
            self.metadata = ServiceMetadata::default();
            self.status = ServiceStatus::default();
            self.spec.selector.clear();
            self.spec.cluster_ips = Vec::new();
        }
        self
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ServiceMetadata {
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct ServiceSpec {
    pub r#type: String,
    pub ports: Vec<ServicePort>,
    pub selector: BTreeMap<String, String>,
    #[serde(rename = "clusterIPs")]
    pub cluster_ips: Vec<String>,
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ServicePort {
    pub name: Option<String>,
    pub port: u16,
    pub protocol: Option<String>,
    pub app_protocol: Option<String>,
    target_port: Option<IntOrString>,
}

impl ServicePort {
    /// Returns the target port if it is a number.
    pub(crate) fn target(&self) -> Option<u16> {
        match self.target_port {
            Some(IntOrString::Int(port)) => u16::try_from(port).ok(),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ServiceStatus {
    pub load_balancer: LoadBalancer,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct LoadBalancer {
    pub ingress: Vec<Ingress>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Ingress {
    pub ip: Option<String>,
    pub hostname: Option<String>,
}
