//! The owner's half: the books of who holds how many tokens of which window.
//!
//! One [`Books`] is one node's tenure of one [`Shard`](crate::shard::Shard). It begins with the [`Mark`]s that earlier
//! owners left in the replicated state, and ends when the node drops it. A node that gets a shard back
//! begins new books.

mod account;
mod bounds;
mod handover;
mod ledger;
mod list;
mod protocol;
mod state;
mod window;

pub use bounds::Bounds;
pub use handover::{AccountTotals, Handover};
pub use list::{Holding, Line, Statement};
pub use protocol::{Effect, Input, Mark, Tenure};
pub use state::Books;
