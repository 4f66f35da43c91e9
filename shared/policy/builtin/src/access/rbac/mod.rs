//! `rbac`: lets only users with certain roles through.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::RbacConfig;
pub use policy::Rbac;
