//! A parsed document: its operations, each with the method and path that call it.

use crate::{Complex, Enumeration, Scalar, Type};

/// Maximum size of a document in bytes. It must fit into a definition.
pub const WSDL_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The field of a request with the SOAP headers of its operation.
pub const HEADER_KEY: &str = "soapHeader";

/// The SOAP operations of a WSDL 1.1 document.
#[derive(Debug)]
pub struct Wsdl {
    /// The name of the definitions, else that of the first service.
    pub name: String,
    /// The description of the definitions, else that of the first service.
    pub documentation: String,
    /// The operations of all SOAP ports. There is at least one.
    pub operations: Vec<Operation>,
    /// The complex types that the operations use.
    pub types: Vec<Complex>,
    /// The enumerations that they use.
    pub enumerations: Vec<Enumeration>,
    /// The `xmlns` attributes for the tags of all fields.
    pub(crate) declarations: String,
}

/// An operation of one port.
#[derive(Debug)]
pub struct Operation {
    /// Its name.
    pub name: String,
    /// Its description.
    pub documentation: String,
    /// `Service/Port`.
    pub port: String,
    /// The address of the port.
    pub address: String,
    /// `/Service/Operation`, or `/Service/Port/Operation` in a service with several ports. Unique.
    pub path: String,
    /// The HTTP method, which follows from the name. With `GET` and `DELETE` the input is the query.
    pub method: &'static str,
    /// The SOAP action, in printable ASCII without quotes.
    pub action: String,
    /// The SOAP version of the port.
    pub version: SoapVersion,
    /// The request.
    pub input: Message,
    /// The SOAP headers of the request, as the fields of a type.
    pub header: Option<Type>,
    /// The response; `None` for a one-way operation.
    pub output: Option<Message>,
}

/// The body of a request or response.
#[derive(Debug)]
pub struct Message {
    /// The type of the JSON document: an object.
    pub content: Type,
    /// The element around the content, unless that is directly in the body.
    pub(crate) wrapper: Option<String>,
    /// Whether it uses the SOAP encoding.
    pub(crate) is_encoded: bool,
}

/// A version of SOAP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SoapVersion {
    /// SOAP 1.1.
    V11,
    /// SOAP 1.2.
    V12,
}

impl SoapVersion {
    pub(crate) const fn envelope(self) -> &'static str {
        match self {
            Self::V11 => "http://schemas.xmlsoap.org/soap/envelope/",
            Self::V12 => "http://www.w3.org/2003/05/soap-envelope",
        }
    }

    pub(crate) const fn encoding(self) -> &'static str {
        match self {
            Self::V11 => "http://schemas.xmlsoap.org/soap/encoding/",
            Self::V12 => "http://www.w3.org/2003/05/soap-encoding",
        }
    }
}

impl Wsdl {
    /// Returns the JSON type of a simple type.
    #[must_use]
    pub fn scalar(&self, content: Type) -> Option<Scalar> {
        match content {
            Type::Scalar(scalar) => Some(scalar),
            Type::Enumeration(index) => Some(self.enumerations.get(index)?.scalar),
            Type::Complex(_) | Type::Any => None,
        }
    }

    /// Returns the definition of a complex type.
    #[must_use]
    pub fn complex(&self, content: Type) -> Option<&Complex> {
        match content {
            Type::Complex(index) => self.types.get(index),
            _ => None,
        }
    }

    /// Chooses the method by the verb in the name. An input that does not fit into a query needs a body.
    pub(crate) fn method_of(&self, operation: &Operation) -> &'static str {
        let name = operation.name.to_ascii_lowercase();
        let starts_with = |verbs: &[&str]| verbs.iter().any(|verb| name.starts_with(verb));
        let is_flat = self.complex(operation.input.content).is_some_and(|input| {
            let mut fields = input.fields.iter();
            !input.is_open && fields.all(|field| self.scalar(field.content).is_some())
        });
        match is_flat && operation.header.is_none() {
            true if starts_with(&["get", "find", "search"]) => "GET",
            true if starts_with(&["delete", "remove"]) => "DELETE",
            _ if starts_with(&["update"]) => "PUT",
            _ => "POST",
        }
    }
}

impl Operation {
    /// Whether the input is the query instead of the body.
    #[must_use]
    pub fn reads_query(&self) -> bool {
        matches!(self.method, "GET" | "DELETE")
    }
}
