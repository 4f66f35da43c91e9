//! `groovy`: known, kept and checked, but never deployed: Groovy needs a Java virtual machine.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::GroovyConfig;
pub use policy::Groovy;
