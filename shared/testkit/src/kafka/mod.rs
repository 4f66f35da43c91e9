//! Real Apache Kafka clusters on this machine, with every kind of listener and with access rules.

mod api;
mod broker;
pub(crate) mod certificates;
mod cluster;
mod jvm;
mod properties;
mod shared;

pub use self::api::NativeApi;
pub(crate) use cluster::STDIN_BOUND_WRAPPER;
pub use cluster::{Kafka, Listener, USERS, own_address, tools};
pub use jvm::{class_path, quick_jvm_options};
pub use properties::RelayedListener;
