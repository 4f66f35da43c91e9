//! APIs: drafts, deployments, history, plans.

#[cfg(test)]
mod blocker_tests;
mod closed_plans;
mod definition;
mod delete;
mod dependent_progress;
mod deploy;
mod draft;
mod draft_losses;
mod history;
mod ids;
mod impact_preview;
pub mod messaging;
mod plan_closure;
mod plans;
mod preview;
mod progress;
mod recent;
mod redact;
mod render;
mod rights;
mod rollback;
mod safe_defaults;
mod search;
mod search_filter;
mod service;

pub(crate) use self::rights::change_api;
pub use self::{
    closed_plans::removed,
    definition::{restored, updated},
    deploy::{deployment, groups, state_change, undeployable},
    draft::{CheckedDraft, check, put},
    ids::assign_ids,
    render::api,
    rights::ApiRules,
    service::ApiService,
};
