//! Gateways and routes.

mod delete;
mod kinds;
pub(crate) mod status;
mod traffic;
mod wait;

pub(crate) use self::{
    delete::delete,
    kinds::{GATEWAY_KIND, ROUTE_KIND, controller, exportable, is_routing},
    wait::wait,
};
