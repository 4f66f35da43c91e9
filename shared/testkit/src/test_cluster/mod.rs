//! A Kubernetes cluster of one machine, whose pods are processes. It needs root, but no container engine.
//!
//! The API server, the controller manager and kube-proxy are the real programs. This module replaces the scheduler, the
//! kubelet, DNS, and the providers of volumes and load balancers. A container runs its exact command as an unprivileged
//! user, with a read-only root and the namespaces of a real container.
//!
//! It differs from a real cluster in these ways:
//!
//! - Resource limits, seccomp profiles, NetworkPolicies and scheduling constraints have no effect.
//! - A changed Secret reaches its volumes at once, and a container restarts after one second.
//! - There is no IPv6, no `kubectl port-forward` and no terminal. `kubectl logs` ignores its options.
//! - A pod with an unsupported volume, variable, probe or hook does not become ready, and the report says why.

mod cluster;
mod command;
mod container;
mod dns;
mod environment;
mod exec;
mod image;
mod isolation;
mod kubelet_api;
mod launch;
mod network;
mod node;
mod objects;
mod pod;
mod probe;
mod process;
mod reconcile;
mod second_server;
mod volumes;

pub use cluster::TestCluster;
pub use image::Image;
pub use second_server::SecondApiServer;
