//! Server certificates and client CAs of the listeners. The files are reloaded when they change, so
//! that renewal needs no restart.

mod error;
mod key_pair;
mod reload;

pub(crate) use self::{error::CertificateError, reload::Certificates};
