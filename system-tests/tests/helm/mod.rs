//! The Helm chart, against a real Kubernetes API server. Pods run only in the tests of `cluster`.

pub(crate) mod cluster;
mod gateway_api;
mod installation;
mod objects;
mod pod;
mod programs;
mod release;
