//! Alerts: their kind and rights, their evaluation on the leader, and `AlertService`.
//!
//! Every 10 seconds `evaluator` gets a verdict for each alert from `conditions`, and `transition` decides what it
//! changes. `write` commits the new status, the history entry and the notifications in one log entry, and only if the
//! status is still the one that was read. So an alert fires once, however many leaders evaluate it.

mod conditions;
mod evaluator;
mod kind;
mod service;
mod transition;
mod write;

pub(crate) use self::service::statuses;
pub use self::{
    evaluator::{Evaluator, Sources},
    kind::{Alerts, MuteRules},
    service::AlertService,
};
