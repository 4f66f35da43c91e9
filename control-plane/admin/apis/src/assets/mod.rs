//! Assets: resources shared by the APIs of an environment, each with a deployment history.

mod apply;
mod deploy;
mod expansion;
mod expansion_rule;
mod groups;
mod kind;
mod render;
mod rights;
mod service;
mod stored;

pub use self::{
    apply::group_of,
    expansion::apis_with_misplaced_steps,
    expansion_rule::ExpandedApis,
    groups::{Groups, NewGroup},
    kind::Assets,
    rights::AssetRules,
    service::AssetService,
};
pub(crate) use self::{groups::References, render::fetched, rights::deploy_asset};
