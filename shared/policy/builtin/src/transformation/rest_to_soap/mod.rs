//! `rest-to-soap`: a POST with a SOAP envelope in place of the client's request.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::RestToSoapConfig;
pub use policy::RestToSoap;
