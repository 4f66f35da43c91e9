//! The kind `Certificate`: its manifest, and what edges receive of it.

mod acme;
pub(crate) mod fields;
mod hosts;
mod object;
mod spec;
#[cfg(test)]
mod tests;

pub use self::{
    acme::{Acme, Dns, DnsProvider, ExternalAccount, Rfc2136, TsigAlgorithm},
    hosts::{HOSTS_MAX, covers, wildcard_of},
    object::{
        CERTIFICATE_KIND, CHALLENGE_PATH, CHALLENGES_KIND, CertificateObject, Challenge, Material,
        Validity,
    },
    spec::{CERTIFICATE, Certificate, PEM_BYTES_MAX, Source},
};
