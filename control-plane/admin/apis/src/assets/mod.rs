//! Assets: resources shared by the APIs of an environment, each with a deployment history.

mod advice;
mod apply;
mod dependents;
mod deploy;
mod dictionary_index;
mod dictionary_rule;
mod dictionary_use;
mod expansion;
mod expansion_rule;
mod groups;
mod kind;
mod objects;
mod render;
mod review;
mod rights;
mod safe_defaults;
mod service;
mod shared_steps;
mod stored;

pub use self::{
    apply::group_of,
    deploy::{awaits_deployment, deployed_part},
    dictionary_index::{missing_dictionaries, visible_name},
    dictionary_rule::{API, Change, Changes, DictionaryReads, changes, changes_of},
    dictionary_use::DictionariesInUse,
    expansion::apis_with_misplaced_steps,
    expansion_rule::ExpandedApis,
    groups::{Groups, NewGroup},
    kind::Assets,
    objects::Objects,
    review::{
        definitions_with_old_defaults, steps_to_review, undeployable_definitions,
        unsafe_definitions,
    },
    rights::AssetRules,
    service::AssetService,
    shared_steps::SharedSteps,
    stored::{parse, parse_definition},
};
pub(crate) use self::{
    dependents::{dependent_apis, possible_readers, readers},
    dictionary_index::Dictionaries,
    dictionary_rule::changed_dictionaries,
    expansion::{newest, varied_sample},
    groups::References,
    render::fetched,
    rights::deploy_asset,
    stored::{live_object, newest_object},
};
