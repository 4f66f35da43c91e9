//! Runs every check of an API definition that does not need an edge: model rules, policy, plan and
//! resource configurations, expressions, patterns and certificate stores.
//!
//! All violations are reported at once when the definition is saved. Checks that depend on an edge,
//! such as local files, are left to the edge. Constructs that can be stored but not run are not
//! violations; [`undeployable`] lists them as deployment blockers.

#![warn(missing_docs)]

mod addresses;
mod ai;
#[cfg(test)]
mod ai_tests;
mod api;
mod asset;
#[cfg(test)]
mod blocker_tests;
mod deploy_scope;
mod dictionary_reads;
mod dynamic_values;
pub mod edition;
mod expressions;
mod gravitee_terms;
#[cfg(test)]
mod guard_tests;
mod guards;
#[cfg(test)]
mod ineffective_tests;
mod inheritance;
mod json_schema;
mod kafka_clusters;
#[cfg(test)]
mod kafka_tests;
mod limits;
mod lint;
#[cfg(test)]
mod message_tests;
mod messages;
mod misspelt_fields;
mod never_matching;
mod open_access;
mod origins;
mod passwords;
mod patterns;
mod plan_selection;
mod property_reads;
mod revoked_ids;
mod schema_node;
mod shell_variables;
mod since;
mod stores;
mod supported;
#[cfg(test)]
mod tests;
mod tokens;
mod topic_routes;
mod unmatched;
mod unresolved;
#[cfg(test)]
mod unsupported_tests;
mod unused;
mod wildcard_origins;

pub use api::{Checked, check};
pub use asset::{check_asset, undeployable_asset};
pub use dictionary_reads::{DictionaryPath, DictionaryRead, dictionary_reads};
pub use dynamic_values::dictionary_violation;
pub use edition::{ParsedFile, parse_file, parse_source, parse_with_lines};
pub use gravitee_terms::{local_references, to_gravitee_terms};
pub use json_schema::json_schema;
pub use kafka_clusters::{ClusterSwitch, KafkaClusters};
pub use plan_selection::selection_can_fail;
pub use revoked_ids::revoked_ids;
pub use since::{Requirement, requirements};
pub use stores::client_certificate_violation;
pub use supported::undeployable;
pub use tidegate_policies::plugin_schemas;
pub use tidegate_policies::{ExpandedCheck, SharedFlows, Verdict, check_expanded};
pub use topic_routes::{RouteInputs, TopicRoutes};
pub use unresolved::unresolved;
