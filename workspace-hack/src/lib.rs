//! Depends on every third-party crate of the workspace, with every feature that any member asks for.
//!
//! Cargo compiles a dependency again for each set of features, and the set depends on the packages that a command
//! selects. Members have this crate as a dev-dependency, so `cargo test -p NAME` shares its build with `make build` and
//! `make test`, while release builds and `cargo install` do not see it. `cargo xtask tidy` names what is missing here.
