//! Finds what Gravitee has withdrawn from an object in its entry of a list, for the case that the object cannot be read.

use serde::Deserialize as _;
use serde_json::Value;
use tidegate_migration_item::{ApiWithdrawal, ItemKind, SubscriptionState, Withdrawal};

use super::response::{Time, responses};

responses! {
    #[serde(rename_all = "camelCase")]
    struct Listed {
        state: String,
        lifecycle_state: String,
        visibility: String,
        status: String,
        ending_at: Time,
    }
}

/// A field that the entry lacks withdraws nothing.
pub(super) fn of_entry(kind: ItemKind, entry: &Value) -> Option<Withdrawal> {
    let listed = Listed::deserialize(entry).ok()?;
    let is_not = |value: &str, open: &str| !value.is_empty() && !value.eq_ignore_ascii_case(open);
    match kind {
        ItemKind::User | ItemKind::Application => {
            is_not(&listed.status, "ACTIVE").then_some(Withdrawal::All)
        }
        ItemKind::Api => Some(Withdrawal::Api(ApiWithdrawal {
            is_stopped: is_not(&listed.state, "STARTED"),
            is_unpublished: is_not(&listed.lifecycle_state, "PUBLISHED"),
            is_private: is_not(&listed.visibility, "PUBLIC"),
            open_plans: None,
        })),
        ItemKind::Subscription => Some(Withdrawal::Subscription {
            state: match listed.status.to_uppercase().as_str() {
                "" | "ACCEPTED" => SubscriptionState::Accepted,
                "CLOSED" => SubscriptionState::Closed,
                "REJECTED" => SubscriptionState::Rejected,
                _ => SubscriptionState::Paused,
            },
            ending_ms: listed.ending_at.0,
        }),
        _ => None,
    }
}
