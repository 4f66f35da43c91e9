//! Access to take away from an object of which there is no whole item.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::consumers::SubscriptionState;

/// It can only restrict an object. Memberships stay as they are, except those of an archived application.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Withdrawal {
    /// A user is not active, or an application is archived.
    All,
    Api(ApiWithdrawal),
    /// A subscription gives no more access than one with this state and end.
    Subscription {
        state: SubscriptionState,
        ending_ms: Option<u64>,
    },
    /// An API stops and frees its paths and hosts, so that it can exchange them with another.
    Listeners,
}

/// What is known of an API that could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiWithdrawal {
    pub is_stopped: bool,
    pub is_unpublished: bool,
    pub is_private: bool,
    /// The IDs of the plans that are not closed, if their list was read.
    pub open_plans: Option<BTreeSet<String>>,
}
