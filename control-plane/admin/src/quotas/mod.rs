//! The quota service: counters of cluster-wide limits.

mod names;
mod service;

pub(crate) use self::service::QuotaService;
