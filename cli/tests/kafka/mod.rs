//! Ordinary Kafka clients and real clusters with the gateway between them.

mod access;
mod certificates;
mod clients;
mod comparison;
mod console;
mod gateway;
mod guest;
mod identity;
mod isolation;
mod peers;
mod policies;
