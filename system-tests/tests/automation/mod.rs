//! Requests in the shapes that Gravitee's Terraform provider and Kubernetes operator send.

mod by_hand;
mod client;
mod groups;
mod lifecycle;
mod operator;
mod owners;
mod rules;
mod specifications;
