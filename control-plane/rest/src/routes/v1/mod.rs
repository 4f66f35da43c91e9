//! The routes of Gravitee's management API v1 for applications. Their fields are in snake case, and their times in Unix milliseconds.

mod application;
mod applications;
mod keys;
mod members;
mod paging;
mod search;
mod subscription;
mod subscriptions;

use serde_json::{Value, json};

use crate::{
    openapi,
    operation::{Operation, Operations},
    paths::BASE_V1,
};

pub(crate) fn operations() -> Operations {
    Ok([
        search::operations()?,
        applications::operations()?,
        members::operations()?,
        subscriptions::operations()?,
        keys::operations()?,
    ]
    .concat())
}

/// Returns the OpenAPI document of these routes.
pub(crate) fn document(operations: &[Operation]) -> Value {
    let heading = openapi::Heading {
        title: "Tidegate management API, version 1",
        description: "The routes and JSON of Gravitee's management API v1 for applications.",
        servers: json!([{"url": "/"}]),
    };
    openapi::describe_all(
        &heading,
        std::iter::once(("Applications", BASE_V1, operations)),
    )
}
