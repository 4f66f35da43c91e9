//! Rollouts: deployments that reach the edges in waves. The decisions are those of
//! [`tidegate_control_distribution::rollouts`]; this module starts rollouts, runs them on the leader and serves them.

mod enforce;
mod events;
mod gate_analytics;
mod leader;
mod observe;
mod render;
mod rolled_back;
mod service;

pub use self::{
    enforce::{RolloutEnds, RolloutRules},
    events::RolloutEvent,
    gate_analytics::GatesNeedAnalytics,
    leader::Leader,
    service::RolloutService,
};
