//! Warns about deployments that rely on the client address while an edge lets any client forge it.

mod index;
mod scan;
mod warning;

pub use self::{
    index::exposed_apis,
    warning::{ClientAddressUse, REMEDY, warning},
};
