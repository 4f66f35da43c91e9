//! Flows of one chain (a plan's or the API's): selects those that match a request, and runs them.
//! Source: Gravitee APIM 4.6.

mod channel;
mod compiled;
mod flows;
mod methods;
mod parameter;
mod path_pattern;
mod selection;
#[cfg(test)]
mod tests;

pub(crate) use self::flows::FlowObserver;
pub use self::{
    channel::ChannelSelector,
    compiled::{CompiledFlow, Guard, HttpSelector},
    flows::{FlowMode, Flows},
    methods::Methods,
    path_pattern::{MatchMode, PathPattern},
    selection::Selection,
};
