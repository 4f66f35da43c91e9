//! The Gateways and Routes of a view, as a data plane receives them.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use tidegate_keystore::Identity;
use tidegate_model::gateway::Gateway;

/// All Gateways and Routes of a view. A data plane finds the changes itself, so a view that is never activated does no harm.
#[derive(Clone, Debug, Default)]
pub struct RoutingConfig {
    /// By ID. An unchanged Gateway keeps its `Arc`.
    pub gateways: BTreeMap<Arc<str>, Arc<LoadedGateway>>,
    /// By ID.
    pub routes: BTreeMap<Arc<str>, EncodedRoute>,
}

/// A valid Gateway.
#[derive(Debug)]
pub struct LoadedGateway {
    /// The Gateway, with its keys still sealed.
    pub spec: Gateway,
    /// The client certificate that it presents to backends.
    pub backend_identity: Option<Identity>,
}

/// A Route that has not been decoded.
#[derive(Clone, Debug)]
pub struct EncodedRoute {
    /// The hash of its object in the view.
    pub hash: [u8; 32],
    /// A `RouteObject`. It shares the bytes of the view.
    pub json: Bytes,
}

/// Why a Gateway or a Route, or a part of one, is not served.
#[derive(Clone, Debug)]
pub struct RoutingRejection {
    /// `GATEWAY_KIND` or `ROUTE_KIND`.
    pub kind: &'static str,
    /// The ID of the object.
    pub id: String,
    /// The field; empty for the whole object.
    pub path: String,
    /// The cause.
    pub message: String,
}
