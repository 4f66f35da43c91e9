//! The input of routes and statuses.

use super::{gateway::Gateways, settings::Settings};
use crate::objects::Cluster;

/// A cluster whose Gateways have been translated.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The current objects.
    pub cluster: &'a Cluster,
    /// The controller's settings.
    pub settings: &'a Settings,
    /// The translation of the Gateways in `cluster`.
    pub gateways: &'a Gateways,
}
