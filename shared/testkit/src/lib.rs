//! A whole running system, a raw HTTP client, stand-in upstreams, Kafka clusters, other servers, and waiting for
//! conditions. For tests only; everything is blocking and plain, so that a test reads as a list of steps.

mod broker;
pub mod callback;
pub mod gateway_api;
pub mod gravitee;
pub mod http;
mod install;
pub mod kafka;
mod kroxylicious;
mod kubernetes;
pub mod oidc;
mod opensearch;
pub mod otlp;
mod port;
mod process;
pub mod reference;
pub mod released;
pub mod schema_fields;
mod server;
mod soap;
pub mod sse;
mod system;
mod test_cluster;
mod test_run;
mod tls;
mod traffic;
mod upstream;
mod vault;
mod wait;

pub use broker::Broker;
pub use install::installed;
pub use kroxylicious::Kroxylicious;
pub use kubernetes::{Kubernetes, ServiceAccount};
pub use opensearch::OpenSearch;
pub use port::free_port;
pub use process::children;
pub use server::Server;
pub use soap::SoapServer;
pub use system::{CommandOutput, EdgeAddresses, Stopped, System};
pub use test_cluster::{Image, SecondApiServer, TestCluster};
pub use test_run::once_per_run;
pub use traffic::Traffic;
pub use upstream::Upstream;
pub use vault::Vault;
pub use wait::{HANG_TIMEOUT, TEST_TIMEOUT, eventually, promptly, wait_for, within};
