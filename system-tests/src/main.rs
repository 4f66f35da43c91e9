//! Marks the folder of the programs under test.
//!
//! Cargo tells a test only where the programs of its own package are, and puts those of all packages in one folder.

fn main() {}
