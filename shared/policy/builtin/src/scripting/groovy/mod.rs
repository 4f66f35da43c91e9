//! `groovy`: stored and validated but never deployed, because Groovy needs a Java virtual machine.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::GroovyConfig;
pub use policy::Groovy;
