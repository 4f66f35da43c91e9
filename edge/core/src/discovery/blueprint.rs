//! What the discovered endpoints of a group have in common, compiled once; the rest is where they are.

use std::fmt::Debug;

use super::Instance;
use crate::endpoint::{Balanced, BuildError};

/// Makes endpoints of instances, for one protocol.
pub trait Blueprint: Debug + Send + Sync + 'static {
    /// What it makes.
    type Endpoint: Balanced;

    /// Makes the endpoint `name`.
    ///
    /// # Errors
    /// The instance is nothing that can be called.
    fn endpoint(&self, instance: &Instance, name: Box<str>) -> Result<Self::Endpoint, BuildError>;
}
