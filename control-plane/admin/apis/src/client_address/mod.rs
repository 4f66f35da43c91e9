//! Warns about deployments that locate the client address while an edge has no GeoIP database.

mod index;
mod scan;
mod warning;

pub use self::{
    index::exposed_apis,
    warning::{ClientAddressUse, GEOIP_REMEDY, warnings},
};
