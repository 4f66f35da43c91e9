//! Fetches the subjects under which a schema is registered.

use std::collections::BTreeSet;

use serde::Deserialize;
use tidegate_policy::{ContentProvider, Services};

use crate::support::{
    schema_id::SchemaId,
    schema_registry::{SchemaFetchError, get},
};

/// Maximum number of numeric IDs that are tried for a GUID.
const IDS_MAX: usize = 16;

/// The numeric ID of a schema in one context of the registry.
#[derive(Deserialize)]
struct ContextId {
    context: Option<String>,
    id: u32,
}

#[derive(Deserialize)]
struct Identified {
    guid: Option<String>,
}

pub(super) async fn fetch(
    provider: &dyn ContentProvider,
    id: SchemaId,
    services: &Services,
) -> Result<BTreeSet<String>, SchemaFetchError> {
    let number = match id {
        SchemaId::Number(number) => number,
        SchemaId::Guid(_) => number_of(provider, &id.to_string(), services).await?,
    };
    get(
        provider,
        &format!("schemas/ids/{number}/subjects"),
        services,
    )
    .await
}

/// Finds the numeric ID of a GUID. Each context counts its own IDs, and the registry's URL may select any context.
async fn number_of(
    provider: &dyn ContentProvider,
    guid: &str,
    services: &Services,
) -> Result<u32, SchemaFetchError> {
    let mut ids: Vec<ContextId> =
        get(provider, &format!("schemas/guids/{guid}/ids"), services).await?;
    // The default context, `.`, comes first.
    ids.sort_by(|left, right| left.context.cmp(&right.context));
    for ContextId { id, .. } in ids.iter().take(IDS_MAX) {
        match get::<Identified>(provider, &format!("schemas/ids/{id}"), services).await {
            Ok(found) if found.guid.as_deref().is_none_or(|own| own == guid) => return Ok(*id),
            Ok(_) | Err(SchemaFetchError::Missing) => {}
            Err(error) => return Err(error),
        }
    }
    Err(if ids.len() > IDS_MAX {
        SchemaFetchError::Unusable(format!("it is in more than {IDS_MAX} contexts"))
    } else {
        SchemaFetchError::Missing
    })
}
