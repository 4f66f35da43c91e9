//! Records with registered schemas, as the steps of an API see them.

mod decoding;
mod fixture;
mod lookups;
