//! `modify-…-beta`: computes values in place.

mod apply;
mod argument;
mod functions;
mod lists;
mod numbers;
mod spec;

pub(crate) use spec::{Mode, Modify};
