//! APIs: drafts, deployments, history, plans.

mod apply;
mod claims;
mod closed_plans;
mod definition;
mod delete;
mod deploy;
mod domains;
mod draft;
mod export_parts;
mod history;
mod ids;
pub(crate) mod messaging;
mod plans;
mod progress;
mod recent;
mod render;
mod rollback;
mod search;
mod secret_rejections;
mod service;

#[cfg(test)]
pub(crate) use self::apply::{parse as parse_apply, prepare as prepare_apply};
pub use self::domains::{InvalidDomains, RestrictedDomains};
pub(super) use self::{
    apply::{DeployOutcome, merge_write, state_after},
    definition::{PlanStage, deployed_part, find_plan, plan_id, take_plans, text},
    deploy::{DebugDraft, DeploymentAnnotation, object_bytes},
    draft::{claims_of, to_bytes},
    export_parts::ApiContents,
    history::{History, deployments, historic_document, unified_diff},
    render::{deployment as render_deployment, notice as render_notice},
};
pub(crate) use self::{secret_rejections::refresh_secret_rejections, service::ApiService};
