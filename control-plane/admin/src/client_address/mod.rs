//! Warns of deployments that rely on the client address while an edge lets any client choose its own.

mod scan;
mod warning;

pub(super) use self::warning::{REMEDY, Use, warning};
