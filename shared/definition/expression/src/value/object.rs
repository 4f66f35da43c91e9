//! Host objects that expressions can read.

use std::fmt;

use super::text::Text;
use super::types::Value;

/// An opaque value of the expression language.
pub trait Object: fmt::Debug + Send + Sync {
    /// Returns the type name for error messages.
    fn type_name(&self) -> &'static str;

    /// Renders the value as text.
    fn to_text(&self) -> Text;

    /// Returns a property, or `None` if the object has no such property.
    fn property(&self, _name: &str) -> Option<Value> {
        None
    }

    /// Calls a method, or returns `None` if the object has no such method.
    ///
    /// The error text is a lower-case sentence fragment.
    fn call(&self, _method: &str, _arguments: &[Value]) -> Option<Result<Value, String>> {
        None
    }

    /// Compares the value with another one; `None` if there is no order between them.
    fn compare(&self, _other: &dyn Object) -> Option<std::cmp::Ordering> {
        None
    }

    /// Returns the bytes if the value is a byte array.
    fn as_bytes(&self) -> Option<&[u8]> {
        None
    }

    /// Returns `self` for downcasting, if supported.
    fn as_any(&self) -> Option<&dyn std::any::Any> {
        None
    }
}

/// A byte array, as returned by `String.getBytes` and Base64 decoding.
#[derive(Debug)]
pub(crate) struct ByteArray(pub(crate) Vec<u8>);

impl Object for ByteArray {
    fn type_name(&self) -> &'static str {
        "byte array"
    }

    fn to_text(&self) -> Text {
        Text::from(String::from_utf8_lossy(&self.0).into_owned())
    }

    fn property(&self, name: &str) -> Option<Value> {
        (name == "length").then(|| self.0.len().into())
    }

    fn as_bytes(&self) -> Option<&[u8]> {
        Some(&self.0)
    }
}
