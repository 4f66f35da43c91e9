//! Factories that build endpoints from discovered instances, using settings compiled once per
//! group.

use std::fmt::Debug;

use super::Instance;
use crate::endpoint::{BalancedEndpoint, BuildError};

/// Builds endpoints from instances, for one protocol.
pub trait EndpointFactory: Debug + Send + Sync + 'static {
    /// The endpoint type.
    type Endpoint: BalancedEndpoint;

    /// Builds the endpoint `name`.
    ///
    /// # Errors
    /// The instance is not a valid target.
    fn endpoint(&self, instance: &Instance, name: Box<str>) -> Result<Self::Endpoint, BuildError>;
}
