//! Every kind of object that the control plane stores or audits. [`Kind::declaration`] is the one place that says how a kind
//! is stored, which permission covers it and which audit events it has.

mod declaration;
mod table;

pub use self::{
    declaration::{Declaration, Guard, Storage, Verb},
    table::Kind,
};
