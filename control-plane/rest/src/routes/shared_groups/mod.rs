//! Shared policy groups.

mod changes;
mod group;
mod lists;

use crate::operation::Operations;

pub(super) fn operations() -> Operations {
    Ok([lists::operations()?, changes::operations()?].concat())
}
