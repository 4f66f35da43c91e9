//! The brokers behind message APIs.

mod backpressure;
mod compiled;
mod connector;
mod delivery_channel;
mod groups;
mod kafka;
mod mock;
mod mqtt;
mod position;
mod rabbitmq;
mod receipt;
mod server;
mod solace;
mod topics;

pub(crate) use self::{
    compiled::Endpoint,
    connector::{
        ApiIdentity, BrokerEvent, Connector, Delivery, EndpointError, OnLoss, Published,
        PushOptions, SubscribeRequest, SubscriberKind, Subscription,
    },
    groups::{Endpoints, Route},
    position::{Position, metadata},
    receipt::BrokerReceipt,
    topics::Operation,
};
