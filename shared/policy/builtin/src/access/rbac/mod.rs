//! `rbac`: admits only users with certain roles.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::RbacConfig;
pub use policy::Rbac;
