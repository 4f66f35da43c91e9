//! What `docs/stability.md` promises: released interfaces stay, and released data opens whole. Each program's own tests
//! check its command line.

mod interfaces;
mod protobuf;
mod record;
mod stored;
