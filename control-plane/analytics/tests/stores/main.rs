//! Both stores. `suite` is what they have in common; OpenSearch runs in `make peers`.

#![expect(clippy::unwrap_used, reason = "a failure ends the test")]

mod kafka;
mod models_and_tools;
mod opensearch;
mod sqlite;
mod suite;
mod traffic;
