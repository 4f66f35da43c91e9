//! Both halves against each other, in memory: loss of the stream at every step, restarts of
//! either side, any history.

mod lies;
mod random;
mod recovery;
mod refusals;
mod transfer;
mod world;
