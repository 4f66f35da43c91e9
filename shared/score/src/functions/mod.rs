//! The functions that rules call.

mod alphabetical;
mod core;
mod options;
mod typed_enum;

pub(crate) use self::{
    alphabetical::collation_key,
    core::{compile, report_unreferenced},
};
