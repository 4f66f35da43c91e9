//! The methods that an http selector is for.

use http::{Method, method::InvalidMethod};

/// What definitions call all methods that have no name of their own there, such as `PROPFIND`.
const OTHER: &str = "OTHER";

/// The methods that a selector accepts.
#[derive(Debug)]
pub enum Methods {
    /// Every method.
    All,
    /// Some of them.
    Listed {
        /// Those that are listed by their names.
        named: Box<[Method]>,
        /// Whether all without a name of their own are meant as well.
        has_other: bool,
    },
}

impl Methods {
    /// Reads names in upper case; an empty list stands for all methods.
    ///
    /// # Errors
    /// No method can have one of the names.
    pub fn parse(names: &[String]) -> Result<Self, InvalidMethod> {
        if names.is_empty() {
            return Ok(Self::All);
        }
        let named = names.iter().filter(|name| *name != OTHER);
        let named = named.map(|name| Method::from_bytes(name.as_bytes()));
        Ok(Self::Listed {
            named: named.collect::<Result<_, _>>()?,
            has_other: names.iter().any(|name| name == OTHER),
        })
    }

    /// Whether `method` is one of them.
    #[must_use]
    pub fn accept(&self, method: &Method) -> bool {
        match self {
            Self::All => true,
            Self::Listed { named, has_other } => {
                named.contains(method) || *has_other && !has_name(method)
            }
        }
    }
}

/// Whether definitions have a name for a method.
fn has_name(method: &Method) -> bool {
    matches!(
        *method,
        Method::CONNECT
            | Method::DELETE
            | Method::GET
            | Method::HEAD
            | Method::OPTIONS
            | Method::PATCH
            | Method::POST
            | Method::PUT
            | Method::TRACE
    )
}
