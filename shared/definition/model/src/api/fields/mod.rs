//! The schema of an API definition. Sources: Gravitee APIM 4.6, and Tidegate's extensions.

mod ai;
mod brokers;
mod conditions;
mod connections;
mod endpoint_conditions;
mod endpoints;
mod flows;
mod listeners;
mod root;
mod services;
mod step_conditions;

pub(crate) use self::{
    ai::*, brokers::*, connections::*, endpoints::*, flows::*, listeners::*, root::*, services::*,
};
pub use self::{
    services::HTTP_DYNAMIC_PROPERTIES,
    step_conditions::{POLICY_CONDITIONS, depends_on_client_values},
};
