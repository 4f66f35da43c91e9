//! What policies and resources of one worker reach beyond their exchange: other systems over HTTP,
//! addresses of names, and work that goes on beside the requests.

mod background;
mod client;
mod compute;
mod names;
pub mod redirect;
mod settings;
mod slow_lane;
#[cfg(test)]
mod tests;

pub use self::{
    compute::ComputeThreads,
    settings::{OutboundSettings, ServiceSettings},
    slow_lane::WorkerLane,
};
