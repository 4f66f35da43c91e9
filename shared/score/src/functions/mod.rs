//! The functions that rules call.

mod alphabetical;
mod call;
mod core;
mod options;

pub(crate) use self::{
    alphabetical::collation_key,
    call::{Call, Native, Violation},
    core::{compile, report_unreferenced},
};
