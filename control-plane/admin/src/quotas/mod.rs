//! Counters of limits that edges keep together.

mod names;
mod service;

pub(crate) use self::service::QuotaService;
