//! The Kubernetes provider against a real API server, through the store.

mod fixture;
mod reading;
mod settings;
mod watching;
