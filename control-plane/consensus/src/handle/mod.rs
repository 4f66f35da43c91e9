//! [`Consensus`], the public handle of this crate.

mod membership;
mod node;
mod open;
mod replica_check;
mod requests;
#[cfg(test)]
mod tests;

pub use node::Consensus;
pub use open::NodeIo;
