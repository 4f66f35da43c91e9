//! `tidegate-control setup`: the job that forms a cluster from a StatefulSet, and keeps its credentials in Secrets.
//!
//! Each attempt starts from what the Secrets and the cluster hold, and each write to a Secret is conditional on the
//! version that was read. The job can therefore be killed, repeated, or run beside another one.

mod arguments;
mod client;
mod cluster_key;
mod credentials;
mod excluded;
mod first_keys;
mod gateway_user;
mod job;
mod members;
mod pods;
mod secrets;

pub(crate) use self::{arguments::SetupArguments, job::run};
