//! [`Consensus`]: all that the rest of the program knows.

mod membership;
mod node;
mod open;
mod requests;
#[cfg(test)]
mod tests;

pub use node::Consensus;
pub use open::Ground;
