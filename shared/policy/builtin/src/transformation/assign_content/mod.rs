//! `policy-assign-content`: replaces the body by what a FreeMarker template gives.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::AssignContentConfig;
pub use policy::AssignContent;
