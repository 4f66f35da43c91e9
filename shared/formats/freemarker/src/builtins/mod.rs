//! The built-ins, such as `?size`.

mod signatures;
mod table;

pub(crate) use self::{
    signatures::{WITH_LAMBDA, may_backtrack, prepare, snake_case},
    table::Builtin,
};
