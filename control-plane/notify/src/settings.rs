//! Where notifications may be sent.

use tidegate_net::AllowedNetworks;

use crate::smtp::Smtp;

/// Where this node may send notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The mail server, if there is one.
    pub smtp: Option<Smtp>,
    /// The addresses of webhooks.
    pub networks: AllowedNetworks,
}
