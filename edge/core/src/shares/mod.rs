//! How the data planes of long-lived connections use the [budgets](tidegate_policy::budget) of an edge.

mod api_states;
mod unrouted;
mod wait;

pub use self::{
    api_states::ApiStates,
    unrouted::{Unrouted, UnroutedConnections},
    wait::{SHARE_BACKOFF, wait_for_memory},
};
