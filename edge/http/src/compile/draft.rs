//! Compiles one API in isolation from the active configuration, for a traced request.

use std::sync::Arc;

use tidegate_edge_core::{
    compile::{ApiRejection, catch_panic},
    node::NodeInfo,
    trace::Recorder,
};
use tidegate_model::{ApiObject, SubscriptionObject};
use tidegate_secret::ApiSecrets;

use super::{
    CompiledSnapshot, ServedApi, api,
    incremental::{digest_of, index_subscriptions},
    routes::Routes,
    snapshot::{ApiList, BackgroundApis, Source},
};

/// Compiles a draft against the shared objects of the `active` configuration, instrumented with
/// `recorder`.
///
/// # Errors
/// This edge would reject the draft, or would not serve it.
pub(crate) fn compile_draft(
    object: &Arc<ApiObject>,
    subscriptions: Vec<Arc<SubscriptionObject>>,
    secrets: Option<Arc<ApiSecrets>>,
    active: &CompiledSnapshot,
    node: &NodeInfo,
    recorder: &Arc<Recorder>,
) -> Result<CompiledSnapshot, ApiRejection> {
    let mut shared = active.shared.traced(&active.environment, node, recorder)?;
    shared.set_secrets(object.id.as_str(), secrets);
    let existing = active.find(object.id.as_str()).map(|served| &*served.api);
    let definition = object.definition.parse();
    // As in a deployment, a compiler panic must be contained.
    let compiled = catch_panic(|| {
        api::compile_api(object, &definition, node, &shared, existing, Some(recorder))
    })?;
    let compiled = compiled.ok_or_else(|| ApiRejection {
        path: String::new(),
        message: "the edge would not serve it: it needs a published plan for the edge's tags"
            .to_owned(),
    })?;
    let source = Source::new(
        object,
        digest_of(object),
        shared.inputs_of(object, &definition),
    );
    let subscriptions = index_subscriptions(subscriptions, None, &mut Vec::new());
    let apis = [ServedApi::new(
        (Arc::new(compiled), source),
        subscriptions,
        None,
        &shared,
    )];
    let apis = ApiList::of(&apis);
    let routes = Routes::reuse_or_build(&apis, None);
    if let Some(conflict) = routes.conflicts.first() {
        return Err(ApiRejection {
            path: conflict.path.clone(),
            message: conflict.message.clone(),
        });
    }
    Ok(CompiledSnapshot {
        epoch: active.epoch,
        revision: active.revision,
        root: active.root,
        environment: active.environment.clone(),
        background: BackgroundApis::of(&[]),
        apis,
        generation: Arc::default(),
        routes,
        gateways: None,
        hasher: Arc::clone(&active.hasher),
        pepper_digest: active.pepper_digest,
        shared,
    })
}
