//! The audit log. Its records derive from the operations of a write, so that no method can omit one.

mod entries;
mod masking;
mod patch;
mod service;
mod values;
mod write;

pub use self::write::AuditSettings;
pub(crate) use self::{
    service::AuditService,
    write::{action_op, record_action, records_of},
};
