//! Which API a connection reaches: the compiled routes, their ports, and the version that is active.

mod history;
mod live;
mod moves;
mod port_claims;
mod ports;
mod table;

pub(crate) use self::ports::{OpenedPort, PortTarget, Ports};
pub use self::{
    live::KafkaLive,
    ports::PlainPorts,
    table::{AdvertisedListeners, KafkaApi, KafkaRoutes, compile},
};
