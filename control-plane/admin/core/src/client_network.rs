//! The address that a call comes from.

use std::net::{IpAddr, SocketAddr};

use tidegate_control_fairness::network_of;
use tonic::Request;

pub fn client_address<T>(request: &Request<T>) -> Option<IpAddr> {
    // The REST port calls the service in process.
    let in_process = request.extensions().get::<SocketAddr>().copied();
    Some(request.remote_addr().or(in_process)?.ip().to_canonical())
}

/// Returns the client's address; of IPv6 the /64, all of which one client can use.
pub fn client_network<T>(request: &Request<T>) -> Option<IpAddr> {
    client_address(request).map(network_of)
}
