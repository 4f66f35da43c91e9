//! The deployed Kafka APIs, with what their shared policy groups and dictionaries make of their topics and clusters.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tidegate_check::{KafkaClusters, RouteInputs, TopicRoutes};
use tidegate_control_admin_apis::assets::{API, Change, Changes, Objects, parse, parse_definition};
use tidegate_control_admin_core::AdminError;
use tidegate_model::{
    Api, ApiObject, Asset, DictionaryObject, SharedPolicyGroupObject, asset::DictionarySource,
    deployed_part::deployed_part,
};
use tidegate_state::{
    ApiId, AssetKind, Collection as _, EnvironmentId, StateReader,
    derived::{DerivedIndex, Source},
};

/// A deployed Kafka API.
pub(crate) struct Version {
    pub(crate) routes: TopicRoutes,
    pub(crate) is_running: bool,
}

/// Reads the Kafka APIs among some objects.
pub(crate) struct Versions<'a> {
    objects: Objects<'a>,
    /// The dictionaries are read once, for the first API that mentions any.
    inputs: RouteInputs,
}

impl<'a> Versions<'a> {
    pub(crate) fn new(objects: Objects<'a>) -> Self {
        let inputs = RouteInputs::default();
        Self { objects, inputs }
    }

    pub(crate) fn clusters(&mut self, id: &str) -> Result<Option<KafkaClusters>, AdminError> {
        Ok(self.version(id)?.map(|version| version.routes.clusters))
    }

    /// Returns `None` unless it is a Kafka API. A draft among the changes counts as deployed.
    pub(crate) fn version(&mut self, id: &str) -> Result<Option<Version>, AdminError> {
        let Some(mut object) = self.objects.get(API, id)?.filter(is_kafka_api) else {
            return Ok(None);
        };
        if let Some(Change::Draft(document)) = self.objects.changes.get(&(API, id)) {
            object.definition = deployed_part(&parse(document)?);
        }
        let mentions = |definition: &Value| definition.to_string().contains("dictionaries");
        let (mut groups, mut has_dictionaries) = (BTreeMap::new(), mentions(&object.definition));
        for (reference, id) in &object.groups {
            if let Some(SharedPolicyGroupObject { definition, .. }) =
                self.objects.get(AssetKind::SharedPolicyGroup, id)?
                && let Ok(Asset::SharedPolicyGroup(group)) =
                    parse_definition(tidegate_model::AssetKind::SharedPolicyGroup, &definition)
            {
                has_dictionaries |= mentions(&definition);
                groups.insert(reference.clone(), group.steps);
            }
        }
        self.inputs.groups = groups;
        if has_dictionaries && self.inputs.dictionaries.is_null() {
            self.read_dictionaries()?;
        }
        let api = Api::from_canonical(&object.definition).ok();
        Ok(api.map(|api| Version {
            routes: TopicRoutes::of(&api, &self.inputs),
            is_running: object.started,
        }))
    }

    fn read_dictionaries(&mut self) -> Result<(), AdminError> {
        let mut all = serde_json::Map::new();
        for id in &self.objects.dictionary_ids()? {
            let id = id.as_str();
            if let Some(Change::Draft(document)) =
                self.objects.changes.get(&(AssetKind::Dictionary, id))
                && let Asset::Dictionary(draft) =
                    parse_definition(tidegate_model::AssetKind::Dictionary, &parse(document)?)?
                && let DictionarySource::Manual(entries) = &draft.source
            {
                all.insert(draft.key().to_owned(), Value::from_iter(entries.clone()));
            } else if let Some(DictionaryObject { key, entries, .. }) =
                self.objects.get(AssetKind::Dictionary, id)?
            {
                if self.is_dynamic(id)? {
                    self.inputs.dynamic_dictionaries.insert(key.clone());
                }
                all.insert(key, Value::from_iter(entries));
            }
        }
        self.inputs.dictionaries = all.into();
        Ok(())
    }

    fn is_dynamic(&self, dictionary: &str) -> Result<bool, AdminError> {
        let kind = AssetKind::Dictionary;
        if let Some(Change::Deployment { is_dynamic, .. }) =
            self.objects.changes.get(&(kind, dictionary))
        {
            return Ok(*is_dynamic);
        }
        let record = kind.get(self.objects.state, self.objects.environment, dictionary)?;
        Ok(record.is_some_and(|record| record.value.has_dynamic_values))
    }
}

fn is_kafka_api(object: &ApiObject<Value>) -> bool {
    object.definition["type"] == "native"
}

/// The IDs of the deployed Kafka APIs.
#[derive(Clone, Default)]
pub struct KafkaApis(pub BTreeSet<ApiId>);

impl DerivedIndex<ApiId> for KafkaApis {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        Source::deployed(API, environment).into()
    }

    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &ApiId,
    ) -> Result<(), AdminError> {
        let object = Objects::new(state, environment, &Changes::new()).get(API, id)?;
        self.0.remove(id);
        self.0
            .extend(object.filter(is_kafka_api).map(|_| id.clone()));
        Ok(())
    }
}
