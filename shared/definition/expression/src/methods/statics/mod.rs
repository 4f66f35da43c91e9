//! Static members of Java classes that expressions may use through `T(class)`.

mod classes;
mod codecs;
mod collections;
mod constants;
mod formats;
mod math;
mod member;
mod numbers;
mod other_classes;
mod printf;

pub(crate) use classes::{find_static, known_class};
pub(crate) use constants::find_constant;
pub(crate) use member::{Function, Static};
pub(super) use member::{clock, constant, pure};
pub(crate) use other_classes::json_to_string;
pub(super) use printf::format;
