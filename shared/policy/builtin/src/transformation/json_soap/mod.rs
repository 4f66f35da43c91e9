//! `json-soap`: calls the operations of a WSDL document with JSON, and returns their responses as JSON.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::JsonSoapConfig;
pub use policy::JsonSoap;
