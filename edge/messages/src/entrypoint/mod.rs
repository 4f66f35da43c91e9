//! The protocols that clients of message APIs speak.

mod accept;
mod http_get;
mod http_post;
mod page;
mod select;
mod sse;
mod sse_event;
mod websocket;
mod websocket_frames;
mod websocket_memory;

pub(crate) use select::Entrypoints;
pub use sse::reconnect_later;
