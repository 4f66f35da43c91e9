//! The rules between teams on a state in memory, from manifests to committed writes.

mod apply;
mod certificates;
mod cluster;
mod data_migration;
mod declared_members;
mod dictionaries;
mod exclusions;
mod feature_levels;
mod gateways;
mod impact;
mod indexes;
mod kafka_switch;
mod migration;
mod moved_topics;
mod notifier_limits;
mod property;
mod restricted_tags;
mod revoked_ids;
mod rules;
mod shared_steps;
mod state;
