//! Checks the guarantees of `docs/reference/stability.md`: released interfaces remain, and released data is
//! fully readable. Each program's own tests check its command line.

mod archive;
mod interfaces;
mod level_5;
mod level_6;
mod protobuf;
mod record;
mod record_level_6;
mod sessions;
mod stored;
mod unlisted_keys;
