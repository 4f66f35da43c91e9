//! Gateways with their Routes: Gateway, port, listener, host, and then the matches of that host by path.

mod consent;
mod exemption;
mod gateway;
mod groups;
mod host_index;
mod keyless;
mod listener;
mod matcher;
mod method_override;
mod path;
mod path_override;
mod port;
mod route;
mod scope;
mod search;
mod selection;
mod sequence;
mod set;

pub(crate) use self::{
    matcher::MatchInput,
    route::{CompiledRule, RouteInfo, RuleApi},
    selection::Unmatched,
    set::Gateways,
};
