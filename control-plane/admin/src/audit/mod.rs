//! The audit log. Its records derive from the operations of a write, so that no method can omit one.

mod entries;
mod export;
mod masking;
mod patch;
mod service;
mod values;
mod write;

pub(crate) use self::{
    export::stream,
    service::AuditService,
    write::{action_op, has_filled_share, record, record_action, records_of, try_record},
};
pub use self::{
    export::{AuditExport, AuditLine},
    write::AuditSettings,
};
