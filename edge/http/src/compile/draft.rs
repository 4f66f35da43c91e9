//! One API on its own, beside the active configuration, for a traced request.

use std::sync::Arc;

use tidegate_edge_core::{
    compile::{NodeFacts, RefusedApi, contained},
    trace::Recorder,
};
use tidegate_model::{ApiObject, SubscriptionObject};

use super::{
    CompiledSnapshot, ServedApi, api,
    incremental::{digest_of, facts_of, index_subscriptions},
    routes::Routes,
    snapshot::Source,
};

/// Compiles a draft with what the `active` configuration shares; its parts tell `recorder` what they do.
///
/// # Errors
/// Why this edge would refuse the draft, or would not serve it.
pub(crate) fn compile_draft(
    object: &Arc<ApiObject>,
    subscriptions: Vec<Arc<SubscriptionObject>>,
    active: &CompiledSnapshot,
    node: &NodeFacts,
    recorder: &Arc<Recorder>,
) -> Result<CompiledSnapshot, RefusedApi> {
    let shared = active.shared.traced(&active.environment, node, recorder)?;
    let known = active.find(object.id.as_str()).map(|served| &*served.api);
    let definition = object.definition.parse();
    // As for a deployment: a definition that the compiler fails on must do no other harm.
    let compiled =
        contained(|| api::compile_api(object, &definition, node, &shared, known, Some(recorder)))?;
    let compiled = compiled.ok_or_else(|| RefusedApi {
        path: String::new(),
        message: "the edge would not serve it: it needs a published plan for the edge's tags"
            .to_owned(),
    })?;
    let api = Arc::new(compiled);
    let (facts, overlay) = facts_of(&api, None, &shared);
    let source = Source::new(
        object,
        digest_of(object),
        shared.inputs_of(object, &definition),
    );
    let apis = [ServedApi {
        api,
        facts,
        subscriptions: index_subscriptions(subscriptions, None, &mut Vec::new()),
        source,
        overlay,
    }];
    let routes = Routes::of(&apis, None);
    if let Some(conflict) = routes.conflicts.first() {
        return Err(RefusedApi {
            path: conflict.path.clone(),
            message: conflict.message.clone(),
        });
    }
    Ok(CompiledSnapshot {
        epoch: active.epoch,
        revision: active.revision,
        root: active.root,
        environment: active.environment.clone(),
        apis: apis.into(),
        routes,
        hasher: Arc::clone(&active.hasher),
        pepper_digest: active.pepper_digest,
        shared,
    })
}
