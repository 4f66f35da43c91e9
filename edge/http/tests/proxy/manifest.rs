//! Definitions from the short manifests that users write.

use serde_json::{Value, json};
use tidegate_check::edition::read_unchecked;
use tidegate_edge_testkit::definition::keyless_plan;
use tidegate_model::SourceDocument;

/// Reads the `spec` of a `tidegate/v2` manifest. By default it has the path `/` and a keyless plan.
pub fn short(spec: &Value) -> Value {
    let mut whole = json!({"id": "a", "path": "/", "plans": [keyless_plan()]});
    whole
        .as_object_mut()
        .unwrap()
        .extend(spec.as_object().unwrap().clone());
    let manifest = json!({"apiVersion": "tidegate/v2", "kind": "Api", "metadata": {"name": "a"}, "spec": whole});
    match read_unchecked(manifest) {
        Ok(SourceDocument::Api(read)) => read.canonical,
        other => panic!("{other:?}"),
    }
}
