//! Checks the guarantees of `docs/reference/stability.md`: released interfaces remain, and released data is
//! fully readable. Each program's own tests check its command line.

mod archive;
mod broker;
mod level_5;
mod level_6;
mod level_7;
mod programs;
mod protobuf;
mod record;
mod record_level_6;
mod record_level_7;
mod stored;
