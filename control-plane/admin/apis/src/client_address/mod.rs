//! Warns about deployments that rely on the client address while an edge lets any client forge it, or cannot locate it.

mod index;
mod scan;
mod warning;

pub use self::{
    index::exposed_apis,
    warning::{ClientAddressUse, GEOIP_REMEDY, REMEDY, warnings},
};
