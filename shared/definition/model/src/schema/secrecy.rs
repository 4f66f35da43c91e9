//! The notation that marks secret fields.

use super::{Field, Secrecy, Shape};

impl Secrecy {
    /// Returns the keyword that is `true` in the JSON Schema of such a field.
    #[must_use]
    pub const fn keyword(self) -> Option<&'static str> {
        match self {
            Self::Public => None,
            Self::Sensitive => Some("x-sensitive"),
            Self::Secret => Some("x-secret"),
        }
    }
}

impl Shape {
    pub(crate) const fn secret(self) -> Field {
        self.field().secret()
    }

    pub(crate) const fn sensitive(self) -> Field {
        self.field().sensitive()
    }

    pub(crate) const fn with_references(self) -> Field {
        self.field().with_references()
    }
}

impl Field {
    pub(crate) const fn secret(mut self) -> Self {
        self.secrecy = Secrecy::Secret;
        self
    }

    pub(crate) const fn sensitive(mut self) -> Self {
        self.secrecy = Secrecy::Sensitive;
        self
    }

    pub(crate) const fn with_references(mut self) -> Self {
        self.accepts_references = true;
        self
    }
}
