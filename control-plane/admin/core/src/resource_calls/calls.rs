//! The get and delete calls of a service, for any kind.

use tidegate_state::{Resource, StateReader};

use crate::{
    AdminError, Call, Committed, PreparedWrite, Store, WriteCall, resource,
    resource::{Record, ResourceRef, ResourceType},
};

/// Converts a stored resource of an environment to the message of its service.
pub type Render<K, T> =
    fn(&dyn StateReader, &str, K, &Resource<Record<K>>) -> Result<T, AdminError>;

/// Reads one resource, linearizably.
pub async fn get<K: ResourceType, T: Send + 'static>(
    store: &Store,
    call: &Call,
    named: ResourceRef<K>,
    render: Render<K, T>,
) -> Result<T, AdminError> {
    let work = move |state: &dyn StateReader| {
        render(state, &named.environment, named.kind, &named.find(state)?)
    };
    store.read(call, work).await
}

/// Reads one resource on a view that includes the write `committed`.
pub async fn get_after<K: ResourceType, T: Send + 'static>(
    store: &Store,
    call: &Call,
    committed: &Committed,
    named: ResourceRef<K>,
    render: Render<K, T>,
) -> Result<T, AdminError> {
    let work = move |state: &dyn StateReader| {
        render(state, &named.environment, named.kind, &named.find(state)?)
    };
    store.read_after(call, committed, work).await
}

/// Deletes one resource. A retry with the same idempotency key succeeds again.
pub async fn delete<K: ResourceType>(
    store: &Store,
    call: &WriteCall,
    named: ResourceRef<K>,
) -> Result<Committed, AdminError> {
    let decide = move |state: &dyn StateReader| {
        let (stored, mut decision) = (named.find(state)?, PreparedWrite::default());
        resource::delete(
            state,
            &mut decision,
            &named.environment,
            named.kind,
            &stored,
        )?;
        Ok(decision)
    };
    store.write(call, decide).await
}
