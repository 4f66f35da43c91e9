//! `external-auth`: asks a service whether a request may pass, over HTTP or Envoy's gRPC protocol.

mod config;
mod decision;
mod ext_authz;
mod grpc_check;
mod http_check;
mod policy;
mod principal;
mod query;
#[cfg(test)]
mod tests;

pub use config::{AuthProtocol, ExternalAuthConfig, ForwardBody, GrpcAuthConfig, HttpAuthConfig};
pub use policy::ExternalAuth;
