//! The certificates that clients are shown and asked for. Their files are read again when they change, so that a
//! renewal needs no restart.

mod error;
mod key_pair;
mod reload;

pub(crate) use self::{error::CertificateError, reload::Certificates};
