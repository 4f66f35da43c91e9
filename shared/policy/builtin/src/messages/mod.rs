//! Policies for message APIs.

pub mod cloud_events;
pub mod message_filtering;
