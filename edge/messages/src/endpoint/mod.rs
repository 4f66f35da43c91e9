//! The brokers behind message APIs.

mod compiled;
mod connector;
mod delivery_channel;
mod groups;
mod kafka;
mod mock;
mod mqtt;
mod rabbitmq;
mod server;
mod solace;
mod topics;

pub(crate) use self::{
    compiled::Endpoint,
    connector::{
        Connector, Delivery, EndpointError, Event, PushStart, Receipt, SubscribeRequest,
        Subscription,
    },
    groups::{Endpoints, Route},
    topics::Operation,
};
