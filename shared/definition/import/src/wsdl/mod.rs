//! WSDL 1.1, as a REST API in front of the SOAP service.

mod definition;
mod openapi;

pub(crate) use definition::import;
