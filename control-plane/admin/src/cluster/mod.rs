//! The control-plane cluster itself: who is in it, how it is, and its backups.

mod backup;
mod doctor;
mod doctor_edges;
mod level;
mod members;
mod rotation;
mod service;
mod status;

pub(crate) use self::{rotation::Rotation, service::ClusterService};
