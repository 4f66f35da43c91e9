//! Rollouts: deployments that reach the edges in waves. The decisions are those of
//! [`tidegate_control_distribution::rollouts`]; this module starts rollouts, runs them on the leader and serves them.

mod enforce;
mod events;
mod leader;
mod observe;
mod render;
mod service;
mod start;
mod subject;
mod withdrawn;

pub(crate) use self::{
    enforce::enforce,
    events::RolloutEvent,
    leader::Leader,
    observe::follows_waves,
    service::RolloutService,
    start::{StrategyChoice, stage, stage_asset},
    subject::Named,
    withdrawn::require_not_withdrawn,
};
