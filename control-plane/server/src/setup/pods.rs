//! Gets a changed Secret into the pods without delay.
//!
//! A kubelet refreshes the volumes of an unchanged pod only every 60 to 90 seconds. A new cluster needs two refreshes,
//! which would take most of the time that `helm install --wait` allows.

use k8s_openapi::api::{apps::v1::Deployment, core::v1::Pod};
use kube::{
    Api,
    api::{Patch, PatchParams},
};

use super::{arguments::SetupArguments, secrets::Secrets};

const VERSION_ANNOTATION: &str = "tidegate/join-secret-version";

/// Annotates the pods with the version of their Secret, unless that is `announced`. Returns that version.
pub(super) async fn refresh_volumes(
    pods: &Api<Pod>,
    secrets: &dyn Secrets,
    arguments: &SetupArguments,
    announced: &str,
) -> anyhow::Result<String> {
    let secret = secrets.read(&arguments.node_secret).await?;
    let version = secret.version().to_owned();
    if version == announced {
        return Ok(version);
    }
    let annotations = serde_json::json!({ VERSION_ANNOTATION: version });
    let patch = Patch::Merge(serde_json::json!({"metadata": {"annotations": annotations}}));
    for ordinal in 0..arguments.replicas {
        let pod = format!("{}-{ordinal}", arguments.stateful_set());
        if let Err(error) = pods.patch(&pod, &PatchParams::default(), &patch).await {
            tracing::info!(pod, %error, "the pod may get its secret a minute later");
        }
    }
    Ok(version)
}

/// Starts a rolling replacement of the edges, once for each `version` of their Secret. An edge keeps the limits of the
/// bundle with which it has joined.
pub(super) async fn replace_edges(
    deployments: &Api<Deployment>,
    arguments: &SetupArguments,
    version: String,
) -> anyhow::Result<()> {
    let name = format!("{}-edge", arguments.name);
    if deployments.get_metadata_opt(&name).await?.is_none() {
        tracing::warn!(
            "edges with volumes keep the limits of their first bundle: revoke them, and delete their pods and claims"
        );
        return Ok(());
    }
    let metadata = serde_json::json!({"annotations": { VERSION_ANNOTATION: version }});
    let patch = Patch::Merge(serde_json::json!({"spec": {"template": {"metadata": metadata}}}));
    deployments
        .patch(&name, &PatchParams::default(), &patch)
        .await?;
    tracing::warn!("replacing the edges, because their bundle has new limits");
    Ok(())
}
