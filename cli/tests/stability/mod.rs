//! Checks the guarantees of `docs/stability.md`: released interfaces remain, and released data is
//! fully readable. Each program's own tests check its command line.

mod interfaces;
mod protobuf;
mod record;
mod stored;
