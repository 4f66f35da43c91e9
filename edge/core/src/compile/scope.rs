//! What expressions see that are evaluated once, when an API is deployed.

use std::sync::Arc;

use tidegate_expression::{Ambient, Lookup, Scope, Segment, ValueMap};
use tidegate_model::{Api, ApiObject, ConfigSnapshot, SharedObjects, api::Step};
use tidegate_policies::compile_steps;
use tidegate_policy::{ApiFacts, Chain, CompileContext, NodeFacts as PolicyNode, Phase};

use super::{
    files::NodeFiles,
    metadata::{deploy_scope, stale_properties},
    node::NodeFacts,
    plans::{Terms, compile_terms},
    rejection::RefusedApi,
    shared::{ApiGroups, Shared},
};
use crate::clock::SystemAmbient;

/// Dictionaries and fetched properties, for expressions that are evaluated when APIs of other protocols are deployed.
#[derive(Debug)]
pub struct DeployValues(Shared);

impl DeployValues {
    /// Those of a configuration.
    #[must_use]
    pub fn of(snapshot: &ConfigSnapshot) -> Self {
        Self(Shared::values_of(snapshot))
    }

    /// The same, with the shared policy groups that steps may name. What is wrong with a group is said where HTTP APIs are
    /// compiled, once.
    #[must_use]
    pub fn with_groups(snapshot: &ConfigSnapshot) -> Self {
        Self(Shared::groups_and_values_of(snapshot))
    }

    /// Compiles the steps of one phase of a flow at `path`.
    ///
    /// # Errors
    /// A step cannot be used.
    pub fn steps(
        &self,
        object: &ApiObject,
        steps: &[Step],
        path: &str,
        phase: Phase,
    ) -> Result<Chain, RefusedApi> {
        let groups = ApiGroups {
            references: &object.groups,
            shared: &self.0,
        };
        let ctx = CompileContext {
            phase,
            environment: &object.environment,
            api: object.id.as_str(),
            files: Some(&NodeFiles),
        };
        let path = format!("{path}.{}", phase.flow_member());
        compile_steps(steps, &path, &ctx, &groups).map_err(RefusedApi::from)
    }

    /// Calls `compile` with an API whose encrypted properties are in clear text; a refusal does not show them.
    ///
    /// # Errors
    /// A property does not open, or `compile` fails.
    pub fn with_opened<T>(
        &self,
        api: Api,
        compile: impl FnOnce(&Api) -> Result<T, RefusedApi>,
    ) -> Result<T, RefusedApi> {
        self.0.with_opened(api, compile)
    }

    /// Calls `evaluate` with what expressions of an API see.
    pub fn with_scope<T>(
        &self,
        object: &ApiObject,
        api: &Api,
        node: &NodeFacts,
        evaluate: impl FnOnce(&dyn Scope) -> T,
    ) -> T {
        let stale = stale_properties(api);
        evaluate(&deploy_scope(object, api, &stale, node, &self.0))
    }

    /// What clients of an API meet whatever protocol it speaks; `None` without a plan for this edge.
    ///
    /// # Errors
    /// A plan or a resource cannot be used.
    pub fn terms(
        &self,
        object: &ApiObject,
        api: &Api,
        node: &NodeFacts,
    ) -> Result<Option<Terms>, RefusedApi> {
        compile_terms(object, api, node, &self.0)
    }
}

/// Whether expressions that are evaluated at deployment read the same in both.
#[must_use]
pub fn has_same_values(one: &SharedObjects, other: &SharedObjects) -> bool {
    are_same(&one.dictionaries, &other.dictionaries) && are_same(&one.properties, &other.properties)
}

/// Whether two lists hold the very same objects.
#[must_use]
pub fn are_same<T>(one: &[Arc<T>], other: &[Arc<T>]) -> bool {
    let mut pairs = one.iter().zip(other);
    one.len() == other.len() && pairs.all(|(one, other)| Arc::ptr_eq(one, other))
}

/// `#api`, `#dictionaries` and `#node`; there is no request.
#[derive(Debug)]
pub(super) struct DeployScope {
    pub(super) api: Arc<ApiFacts>,
    pub(super) node: Arc<PolicyNode>,
    pub(super) ambient: SystemAmbient,
}

impl Scope for DeployScope {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        let first = path.first().and_then(Segment::as_key);
        match (variable, first) {
            ("api", Some("id")) => Lookup::found(self.api.id.clone(), 1),
            ("api", Some("name")) => Lookup::found(self.api.name.clone(), 1),
            ("api", Some("version")) => Lookup::found(self.api.version.clone(), 1),
            ("api", Some("properties")) => map(&self.api.properties, 1),
            ("properties", _) => map(&self.api.properties, 0),
            ("dictionaries", _) => map(&self.api.dictionaries, 0),
            ("api", _) => Lookup::NoProperty(0),
            ("node", _) => self.node.lookup(path),
            (_, _) => Lookup::Undefined,
        }
    }

    fn ambient(&self) -> &dyn Ambient {
        &self.ambient
    }
}

fn map(map: &ValueMap, used: usize) -> Lookup {
    Lookup::found(map.clone(), used)
}
