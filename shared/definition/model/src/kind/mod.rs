//! Every kind of object that the control plane stores or audits. [`Kind::declaration`] is the one place that says how a kind
//! is stored, which permission covers it and which audit events it has.

mod audit_event;
mod declaration;
mod table;

pub use self::{
    audit_event::AuditEvent,
    declaration::{Declaration, Guard, Storage, Verb},
    table::Kind,
};
