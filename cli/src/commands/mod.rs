//! One module per noun; each command is one function from arguments to printed result.

mod apis;
mod applications;
mod apply;
mod assets;
mod cluster;
pub(crate) mod completion;
mod debug;
mod deployments;
mod dispatch;
mod edges;
mod edit;
mod environments;
mod explain;
mod export;
mod idempotency;
mod import;
mod kafka;
mod keys;
pub(crate) mod kinds;
mod lint;
mod login;
mod notifiers;
mod pages;
mod plans;
mod quotas;
mod resources;
mod sources;
mod subscription_entries;
mod subscription_file;
mod subscriptions;
pub(crate) mod tokens;
mod wait;
mod watch;
mod webhook_configuration;
mod webhooks;

pub(crate) use dispatch::run;
