//! What the deployments of APIs and of assets share: their history, their strategy and their rejections.

mod exemptions;
mod feature_levels;
mod history;
mod object;
mod render;
mod secret_rejections;
mod servers;
mod strategy;
mod subject;
mod withdrawn;

pub(crate) use self::{
    exemptions::without_known,
    history::{History, deployments},
    object::object_bytes,
    render::rejection,
    strategy::stage_asset,
    withdrawn::ACTOR,
};
pub use self::{
    exemptions::{exempting_definition, only_changes_access, only_restricts},
    feature_levels::FeatureLevels,
    history::historic_document,
    render::deployment,
    secret_rejections::refresh_secret_rejections,
    servers::ListenerServers,
    strategy::{StrategyChoice, has_default_strategy, stage},
    subject::Named,
    withdrawn::require_not_withdrawn,
};
