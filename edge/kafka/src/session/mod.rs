//! One connection of a client, from its first byte to its last.
//!
//! ```text
//! hello ──► authenticate ──► bind steps ──► reach a broker, log in ──► pump ──► drain
//!   name or port → API         policies        as the definition says     both ways
//! ```

mod admission;
mod ending;
mod hello;
mod places;
mod pump;
mod server;

pub(crate) use self::{
    ending::Ending,
    server::{Rooms, Server, serve},
};
