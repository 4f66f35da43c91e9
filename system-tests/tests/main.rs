//! End-to-end tests: the three programs, started as a system and driven through the CLI.
//!
//! They are one binary, so that they link once and can share a Kafka broker. A new folder needs its
//! `mod` line here.

mod ai;
mod alerts;
mod analytics;
mod apis;
mod applications;
mod automation;
mod categories;
mod certificates;
mod cluster;
mod command_line;
mod contract;
mod definitions;
mod edges;
mod gateway_api;
mod helm;
mod imports;
mod kafka;
mod manual;
mod media;
mod message_apis;
mod migration;
mod notifications;
mod operations;
mod pages;
mod portal;
mod rest;
mod rollouts;
mod scores;
mod secrets;
mod stability;
mod tracing;
mod users;
