//! Compares the engine with the Spectral CLI, which `SPECTRAL` names. `SEED` and `MUTANTS` choose other and more inputs.

#![expect(clippy::print_stderr, reason = "lists the differences")]

mod builtin;
mod mutants;
mod packages;
mod paths;
mod peer;
