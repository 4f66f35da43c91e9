//! WSDL 1.1 services as REST operations, and the conversion of their SOAP messages from and to JSON.
//!
//! [`Wsdl::parse`] reads one self-contained document: nothing is fetched, and [`bundle()`] makes one of several files.
//! Its types say which values are numbers, lists
//! and attributes, in which order elements are written, and in which namespace.

#![warn(missing_docs)]

mod bundle;
mod compact;
mod decode;
mod definitions;
mod encode;
mod error;
mod scalar;
mod schema;
mod service;
#[cfg(test)]
mod tests;
mod types;
mod xml;

pub use bundle::bundle;
pub use compact::compact;
pub use decode::Reply;
pub use error::{MessageError, WsdlError};
pub use scalar::Scalar;
pub use service::{HEADER_KEY, Message, Operation, SoapVersion, WSDL_BYTES_MAX, Wsdl};
pub use types::{Complex, Enumeration, Field, TEXT_KEY, Type};
