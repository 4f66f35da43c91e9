//! `rest-to-soap`: replaces the client's request with a POST of a SOAP envelope.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::RestToSoapConfig;
pub use policy::RestToSoap;
