//! The settings of a translation.

use std::{collections::BTreeMap, ops::RangeInclusive};

use k8s_openapi::api::core::v1::Service;

/// The settings of one installation of the controller.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The sharding tag of the cluster's edges.
    pub tag: String,
    /// The name of the GatewayClass to serve.
    pub class: String,
    /// The `controllerName` that this class must have.
    pub controller_name: String,
    /// The namespace of the edges, and thus of the Gateways' Services.
    pub namespace: String,
    /// The ports that edges may bind for Gateways.
    pub ports: RangeInclusive<u16>,
    /// The labels of the edges' pods.
    pub selector: BTreeMap<String, String>,
    /// The fields that every Gateway's Service starts with, such as its type and annotations.
    pub service_template: Service,
}
