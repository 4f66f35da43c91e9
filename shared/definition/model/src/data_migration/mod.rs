//! Converts the published objects of earlier releases to the current form. No other code knows their forms.
//!
//! Objects are stored under their hashes, in deployment histories, signed views and edge caches, where nothing can rewrite
//! them. Nodes and edges therefore convert an object when they read it.

mod deployments;
mod routes;

pub use self::{
    deployments::{current_form, deployment_number, lacks_group_scope},
    routes::{UNNUMBERED, current_route, remove_suspensions},
};
