//! Queries of analytics, alerts, dashboards and notifications.
//!
//! **A notification.** A write rule in [`notifiers`] derives the events of every write from its operations, and adds one outbox
//! document per notifier to the same transaction. The notify crate sends it on the leader, and then deletes it. For users the
//! write adds one more document, whatever their number; [`inbox`] finds the recipients on the leader. Expiry notices and
//! [`broadcasts`] use the same two queues.
//!
//! **An alert.** On the leader, [`alerts`] measures each condition every 10 s. Only a change of state is written, in one
//! transaction with its history and its notifications, so it happens once under any leader.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

pub(crate) mod alert_rights;
pub mod alerts;
pub mod analytics;
pub mod broadcasts;
pub mod dashboards;
pub mod inbox;
pub mod notifiers;
pub mod renames;
pub mod states;
pub mod stored_alerts;
