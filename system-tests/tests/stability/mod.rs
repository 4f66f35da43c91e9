//! Checks the guarantees of `docs/reference/stability.md`: released Protobuf definitions remain, and released data is
//! fully readable.

mod archive;
mod broker;
mod level_5;
mod level_6;
mod level_7;
mod level_8;
mod programs;
mod protobuf;
mod record;
mod record_level_6;
mod record_level_7;
mod stored;
mod upgrade_check;
