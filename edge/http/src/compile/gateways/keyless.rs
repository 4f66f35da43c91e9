//! The keyless API of a Gateway. It is listed with the other APIs, so it has counters and shares as they do.

use std::sync::Arc;

use tidegate_edge_core::{
    compile::{ApiRejection, Inputs, catch_panic, rejection},
    node::NodeInfo,
};
use tidegate_model::gateway::{keyless_api, keyless_api_id};

use crate::compile::{CompiledSnapshot, ServedApi, api::compile_api, snapshot::Source};

/// Returns the entry of a Gateway's API for `snapshot`: the `existing` one, if its shared values are current.
pub(super) fn served(
    gateway: &str,
    tag: &str,
    existing: Option<&Arc<ServedApi>>,
    snapshot: &CompiledSnapshot,
    node: &NodeInfo,
) -> Result<Arc<ServedApi>, ApiRejection> {
    let (id, shared) = (keyless_api_id(gateway), &snapshot.shared);
    // Stored APIs can have such an ID.
    if let Some(listed) = snapshot.find(id.as_str())
        && existing.is_none_or(|served| !Arc::ptr_eq(&served.api, &listed.api))
    {
        return Err(rejection("", &format!("an API already has the ID {id}")));
    }
    let compiled = match existing {
        Some(served) if served.overlay.is_same(&shared.overlay_of(id.as_str())) => {
            return Ok(Arc::clone(served));
        }
        Some(served) => (Arc::clone(&served.api), served.source.clone()),
        None => {
            let object = Arc::new(keyless_api(&snapshot.environment, gateway, tag));
            let definition = object.definition.parse();
            let mut api =
                catch_panic(|| compile_api(&object, &definition, node, shared, None, None))?
                    .ok_or_else(|| rejection("tag", &"the edge does not serve this tag"))?;
            // A rule that could name it would count as protected.
            api.consent = None;
            (
                Arc::new(api),
                Source::new(&object, [0; 32], Inputs::default()),
            )
        }
    };
    Ok(ServedApi::new(compiled, Arc::default(), None, shared))
}
