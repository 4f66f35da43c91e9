//! The embedded store: SQLite files in one folder, written by one thread.
//!
//! - `rollup_files` has two files per day, whose rows are sums over four periods. A query reads
//!   the longest periods that fit, from the smallest of the `rollup_tables` that serves it.
//! - `segments` has the log records in files of bounded size. A file gets its indexes when it is
//!   full, because indexes of random keys would rewrite a page for every record.
//! - Every file notes its `batches` in the transaction that stores them, so a repeated batch adds
//!   only what a failure has left out.

mod batches;
mod connection;
mod evictions;
mod histogram;
mod migration;
mod records;
mod rollup_files;
mod rollup_reads;
mod rollup_tables;
mod rollup_writes;
mod segments;
mod sql;
mod store;
mod writer;

pub use self::store::Sqlite;
