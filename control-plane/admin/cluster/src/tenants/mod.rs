//! The tenants of edges: whether the endpoints of APIs fit them, and when they have switched Kafka clusters.

mod cluster_reports;
mod notices;
mod switch_times;
mod switch_tracker;

pub use self::{
    cluster_reports::ClusterReports,
    notices::EndpointTenants,
    switch_times::PublishSwitchTimes,
    switch_tracker::{SwitchTracker, update_switch_times},
};
