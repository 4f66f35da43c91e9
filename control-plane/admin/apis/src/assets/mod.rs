//! Assets: resources shared by the APIs of an environment, each with a deployment history.

mod apply;
mod deploy;
mod groups;
mod kind;
mod render;
mod rights;
mod service;
mod stored;

pub use self::{
    apply::group_of,
    groups::{Groups, NewGroup},
    kind::Assets,
    rights::AssetRules,
    service::AssetService,
};
pub(crate) use self::{
    deploy::check_transformation, groups::References, render::fetched, rights::deploy_asset,
};
