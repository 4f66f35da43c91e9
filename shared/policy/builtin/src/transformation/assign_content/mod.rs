//! `policy-assign-content`: replaces the body with the output of a FreeMarker template.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::AssignContentConfig;
pub use policy::AssignContent;
