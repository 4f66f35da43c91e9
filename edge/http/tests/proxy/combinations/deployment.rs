//! The documents that put a step in one place, and what the checks say about them.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use serde_json::{Value, json};
use tidegate_check::{
    SharedFlows, check, check_asset, check_expanded, undeployable, undeployable_asset,
};
use tidegate_edge_testkit::definition::{add_header, object, snapshot, subscription};
use tidegate_model::{
    Api, Asset, AssetKind, ConfigSnapshot, DictionaryObject, Notice, NoticeCode,
    OrganizationObject, SharedPolicyGroupObject, Violation, api::SHARED_POLICY_GROUP,
    asset::ORGANIZATION_ID,
};
use tidegate_policy::{Phase, Placement};

use super::{
    api_type::{API_KEY, ApiType},
    example::Example,
    inputs::{Input, patched},
};

const GROUP: &str = "group";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    Api,
    Plan,
    /// A shared policy group in a flow of the API.
    Group,
    Organization,
    /// The step is left out.
    Nowhere,
}

#[derive(Clone, Copy)]
pub struct Case {
    pub api_type: ApiType,
    pub phase: Phase,
    pub place: Place,
}

impl Case {
    pub fn at(self, place: Place) -> Self {
        Self { place, ..self }
    }
}

impl fmt::Display for Case {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{:?}/{:?}/{}",
            self.api_type,
            self.place,
            self.phase.flow_field()
        )
    }
}

pub struct Deployment<'a> {
    pub example: &'a Example,
    pub case: Case,
    pub input: &'a Input,
    pub api: Value,
    /// The group or the organisation.
    asset: Option<(AssetKind, Value)>,
}

#[derive(Debug)]
pub struct Verdict {
    /// What keeps a document from being stored or deployed.
    pub blockers: Vec<Violation>,
    pub notices: Vec<Notice>,
}

impl Verdict {
    /// Returns the codes of the warnings, or `None` if nothing is deployed.
    pub fn warnings(&self) -> Option<BTreeSet<NoticeCode>> {
        let codes = self.notices.iter().map(|notice| notice.code);
        self.blockers.is_empty().then(|| codes.collect())
    }
}

/// What became of an input.
pub struct Outcome {
    /// It got past the step: to the endpoint or, in `subscribe`, to the client.
    pub is_forwarded: bool,
    /// All that the client, the endpoint and the log show of it.
    pub transcript: String,
}

impl<'a> Deployment<'a> {
    pub fn new(example: &'a Example, case: Case, input: &'a Input) -> Self {
        let (inputs, step, phase) = (&example.inputs, &example.step, case.phase.flow_field());
        let flows = |step: &Value| {
            let mut steps = vec![step.clone()];
            if case.api_type != ApiType::Kafka {
                steps = [inputs.before.clone(), steps].concat();
                steps.extend(
                    inputs
                        .effect
                        .iter()
                        .map(|effect| add_header("X-Effect", effect)),
                );
            }
            let mut flow = json!({phase: steps});
            // An API that only decrypts must say so.
            if example.step["policy"] == "kafka-record-encryption"
                && case.phase == Phase::MessageResponse
            {
                flow["publish"] = json!([patched(step, &json!({"enabled": false}))]);
            }
            json!([flow])
        };
        let api = case
            .api_type
            .definition(&example.mocks.endpoint.url(), input);
        let (mut api, mut asset) = (patched(&api, &inputs.api), None);
        // The step needs a gRPC endpoint, although it passes the requests of these tests to the first group.
        if step["policy"] == "grpc-web" && api["type"] == "proxy" {
            let endpoint = json!({"name": "rpc", "type": "http-proxy", "configuration": {"target": "grpc://127.0.0.1:1"}});
            let groups = api["endpointGroups"].as_array_mut().unwrap();
            groups.push(json!({"name": "grpc", "type": "http-proxy", "endpoints": [endpoint]}));
        }
        match case.place {
            Place::Api => api["flows"] = flows(step),
            Place::Plan => api["plans"][0]["flows"] = flows(step),
            Place::Group => {
                api["flows"] = flows(
                    &json!({"policy": SHARED_POLICY_GROUP, "configuration": {"sharedPolicyGroupId": GROUP}}),
                );
                let group = json!({"id": GROUP, "name": GROUP, "apiType": api["type"], "phase": phase, "steps": [step]});
                asset = Some((AssetKind::SharedPolicyGroup, group));
            }
            Place::Organization => {
                asset = Some((
                    AssetKind::Organization,
                    json!({"name": "acme", "flows": flows(step)}),
                ))
            }
            Place::Nowhere => {}
        }
        Self {
            example,
            case,
            input,
            api,
            asset,
        }
    }

    /// Runs the checks that the control plane runs before a deployment.
    pub fn verdict(&self) -> Verdict {
        let checked = check(&self.api, &[]);
        let (api, mut blockers, mut notices) =
            (checked.api.unwrap(), checked.violations, checked.notices);
        blockers.extend(undeployable(&self.api, &api));
        let (mut groups, mut organization) = (BTreeMap::new(), None);
        if let Some((kind, document)) = &self.asset {
            let asset = match Asset::from_canonical(*kind, document) {
                Ok(asset) => asset,
                Err(blockers) => return Verdict { blockers, notices },
            };
            let (violations, warnings) = check_asset(document, &asset);
            blockers.extend(violations);
            blockers.extend(undeployable_asset(document, &asset));
            notices.extend(warnings);
            match asset {
                Asset::SharedPolicyGroup(group) => _ = groups.insert(GROUP.to_owned(), group),
                Asset::Organization(flows) => organization = Some(flows),
                Asset::Dictionary(_) => {}
            }
        }
        let shared = SharedFlows {
            groups: &groups,
            organization: organization.as_ref(),
        };
        let expanded = check_expanded(&api, shared).shared;
        blockers.extend(expanded.undeployable);
        notices.extend(expanded.notices);
        Verdict { blockers, notices }
    }

    /// Whether the policy's own check excludes the example from this type of API.
    pub fn is_excluded(&self) -> bool {
        let placement = Placement {
            api: Some(Api::from_canonical(&self.api).unwrap().kind),
            ..Placement::default()
        };
        let Example { policy, step, .. } = self.example;
        policy
            .check(&step["configuration"], &placement)
            .unmet
            .is_some()
    }

    /// The configuration of an edge, with one subscription of the team `support`.
    pub fn snapshot(&self) -> ConfigSnapshot {
        let mut subscriber = subscription("subscriber", "shop", "keys", API_KEY);
        subscriber.metadata.insert("team".into(), "support".into());
        let mut snapshot = snapshot(1, vec![object(self.api.clone())], vec![subscriber]);
        for (key, entries) in self.example.inputs.dictionaries.clone() {
            let id = key.clone();
            snapshot
                .shared
                .dictionaries
                .push(Arc::new(DictionaryObject { id, key, entries }));
        }
        match self.asset.clone() {
            Some((AssetKind::Organization, definition)) => {
                snapshot.shared.organization = Some(Arc::new(OrganizationObject {
                    id: ORGANIZATION_ID.into(),
                    definition,
                    deployment_number: 1,
                }));
            }
            Some((_, definition)) => {
                Arc::make_mut(&mut snapshot.apis[0]).groups = [(GROUP.into(), GROUP.into())].into();
                snapshot.shared.groups = vec![Arc::new(SharedPolicyGroupObject {
                    id: GROUP.into(),
                    definition,
                    deployment_number: 1,
                })];
            }
            None => {}
        }
        snapshot
    }

    /// Sends the input to a new edge.
    pub fn run(self) -> Outcome {
        match self.case.api_type {
            ApiType::Kafka => self.run_kafka(),
            _ => self.run_http(),
        }
    }
}
