//! The quota service: counters of cluster-wide limits.

mod names;
mod service;

pub use self::service::QuotaService;
