//! Warns about deployments that rely on the client address while an edge lets any client forge it.

mod scan;
mod warning;

pub use self::warning::{ClientAddressUse, REMEDY, warning};
