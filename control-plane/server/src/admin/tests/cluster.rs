//! A cluster of one state, with the publishers `ada` of the group `team-a`, and `bob`.

use std::time::Duration;

use prost::Message as _;
use serde_json::{Value, json};
use tidegate_control_admin_apply::apply::{self, DiffOptions};
use tidegate_control_admin_core::{
    AdminError, Call, PreparedWrite,
    audit_settings::AuditSettings,
    impact::{Assessment, Cause},
    render,
    write_rules::WriteRules,
};
use tidegate_control_rights::Principal;
use tidegate_control_score::Scorer;
use tidegate_proto::admin::v1::{ApplyRequest, ApplyResponse, ApplyResult, SourceDocument};
use tidegate_sealing::SealingKey;
use tidegate_state::{
    EnvironmentId, Op, Reply, Txn, UserId, level,
    op::{PutCluster, PutEnvironment, SetFeatureLevel},
};

use super::state::IndexedState;
use crate::admin::{kinds::KINDS, write_rules::write_rules};

pub(super) const ENV: &EnvironmentId = &EnvironmentId::from_static("DEFAULT");
pub(super) const ADMIN: &str = "admin";

pub(super) struct Cluster {
    pub state: IndexedState,
    /// Makes dry runs diffs.
    pub diff: Option<DiffOptions>,
    pub rules: WriteRules,
    /// The time of the next commits.
    pub time_ms: u64,
    index: u64,
}

impl Cluster {
    pub(super) fn new() -> Self {
        Self::at_level(level::SUPPORTED)
    }

    pub(super) fn at_level(level: u32) -> Self {
        let audit = AuditSettings {
            retention: Duration::ZERO,
            bytes_max: 0,
        };
        let mut cluster = Self {
            state: IndexedState::default(),
            diff: None,
            rules: write_rules(&Scorer::default(), audit, None),
            time_ms: 0,
            index: 0,
        };
        let ops = vec![
            Op::from(PutCluster {
                cluster_id: "cluster".into(),
                trust_domain: "domain".into(),
                epoch: 1,
            }),
            SetFeatureLevel { level }.into(),
            Op::from(PutEnvironment {
                id: ENV.clone(),
                api_key_pepper: vec![7; 32].into(),
            }),
        ];
        cluster.commit(ADMIN, PreparedWrite::from(ops)).unwrap();
        let publishers = ["ada", "bob"].map(|user| json!({"user": user, "roles": ["PUBLISHER"]}));
        let permissions = json!({"API": "CRUD", "APPLICATION": "CRUD", "SHARED_POLICY_GROUP": "CRUD", "DICTIONARY": "CRUD"});
        let documents = [
            manifest("User", "ada", json!({})),
            manifest("User", "bob", json!({})),
            manifest("Group", "team-a", json!({})),
            manifest(
                "Role",
                "PUBLISHER",
                json!({"scope": "ENVIRONMENT", "permissions": permissions}),
            ),
            members("environment", json!(publishers)),
            members("group/team-a", json!([{"user": "ada"}])),
        ];
        cluster.deploy(ADMIN, &documents).unwrap();
        cluster
    }

    pub(super) fn raise_level(&mut self) {
        let ops = vec![
            SetFeatureLevel {
                level: level::SUPPORTED,
            }
            .into(),
        ];
        self.commit(ADMIN, PreparedWrite::from(ops)).unwrap();
    }

    pub(super) fn principal(&self, user: &str) -> Principal<'_> {
        match user {
            ADMIN => Principal::unrestricted(&self.state),
            user => Principal::user(&self.state, &UserId::unchecked(user)).unwrap(),
        }
    }

    pub(super) fn deploy(
        &mut self,
        user: &str,
        documents: &[Value],
    ) -> Result<Vec<ApplyResult>, AdminError> {
        self.apply(
            user,
            documents,
            ApplyRequest {
                deploy: true,
                ..ApplyRequest::default()
            },
        )
    }

    pub(super) fn draft(
        &mut self,
        user: &str,
        documents: &[Value],
    ) -> Result<Vec<ApplyResult>, AdminError> {
        self.apply(user, documents, ApplyRequest::default())
    }

    pub(super) fn apply(
        &mut self,
        user: &str,
        documents: &[Value],
        request: ApplyRequest,
    ) -> Result<Vec<ApplyResult>, AdminError> {
        let is_dry_run = request.dry_run;
        let (write, results) = self.prepare(user, documents, request)?;
        if !is_dry_run {
            self.commit(user, write)?;
        }
        Ok(results)
    }

    /// Returns the write of a request after all rules, and its results.
    pub(super) fn prepare(
        &self,
        user: &str,
        documents: &[Value],
        request: ApplyRequest,
    ) -> Result<(PreparedWrite, Vec<ApplyResult>), AdminError> {
        let source = |document: &Value| SourceDocument {
            name: "file".into(),
            content: document.to_string().into(),
        };
        let request = ApplyRequest {
            documents: documents.iter().map(source).collect(),
            ..request
        };
        let mut parsed = apply::parse(
            KINDS,
            ENV.clone(),
            SealingKey::new(&[7; 32]).unwrap(),
            &request,
            self.index.to_string(),
            tidegate_state::query::feature_level(&self.state)?,
        )?;
        parsed.diff = self.diff.filter(|_| request.dry_run);
        let principal = self.principal(user);
        let mut write = apply::prepare(&self.state, &principal, &parsed)?;
        let call = Call::internal(user, Duration::from_secs(1));
        let notices = self.rules.complete(
            &self.state,
            (&call, &principal),
            &Txn::default(),
            &mut write,
        )?;
        let mut results = ApplyResponse::decode(write.response.clone())
            .unwrap()
            .results;
        for result in &mut results {
            let found = notices.impacts.get(&Cause::new(&result.kind, &result.id));
            result.impact = found.map(Assessment::render);
            result
                .notices
                .extend(notices.about(&result.kind, &result.id).map(render::notice));
        }
        Ok((write, results))
    }

    pub(super) fn commit(&mut self, actor: &str, write: PreparedWrite) -> Result<(), AdminError> {
        let txn = Txn {
            preconditions: write.preconditions,
            ops: write.ops,
            actor: actor.into(),
            time_ms: self.time_ms,
            ..Txn::default()
        };
        match self.run(&txn) {
            Reply::Done { .. } => Ok(()),
            Reply::Rejected {
                code,
                message,
                path,
            } => Err(AdminError::from_rejection(&code, &message, &path)),
            conflict @ Reply::Conflict { .. } => panic!("{conflict:?}"),
        }
    }

    pub(super) fn run(&mut self, txn: &Txn) -> Reply {
        self.index += 1;
        let applied = tidegate_state::apply(&self.state, self.index, txn).unwrap();
        self.state.commit(applied.writes);
        applied.reply
    }
}

pub(super) fn manifest(kind: &str, name: &str, spec: Value) -> Value {
    let mut manifest =
        json!({"apiVersion": "tidegate/v1", "kind": kind, "metadata": {"name": name}});
    manifest["spec"] = spec;
    manifest
}

/// Sets one field, given as `metadata.NAME` or `spec.NAME`.
pub(super) fn with(mut manifest: Value, field: &str, value: impl Into<Value>) -> Value {
    let (part, name) = field.split_once('.').unwrap();
    manifest[part][name] = value.into();
    manifest
}

pub(super) fn members(target: &str, members: Value) -> Value {
    with(
        manifest("Members", "members", json!({"target": target})),
        "spec.members",
        members,
    )
}

/// Returns an API whose ID is its name. `route` is a path, or a host and a path.
pub(super) fn api(name: &str, route: &str) -> Value {
    let (host, path) = route.split_at(route.find('/').unwrap());
    let spec = json!({
        "type": "proxy",
        "apiVersion": "1",
        "listeners": [{"type": "http", "paths": [{"host": host, "path": path}], "entrypoints": [{"type": "http-proxy"}]}],
        "endpointGroups": [{"name": "default", "type": "http-proxy", "endpoints": [
            {"name": "first", "type": "http-proxy", "configuration": {"target": "http://backend.example"}},
        ]}],
        "plans": [{"name": "Free", "security": {"type": "key-less"}, "status": "published"}],
    });
    with(manifest("Api", name, spec), "metadata.id", name)
}

/// Makes an API run the shared policy group `reference`.
pub(super) fn running(api: Value, reference: &str) -> Value {
    let step = json!({"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": reference}});
    with(
        api,
        "spec.flows",
        json!([{"name": "all", "request": [step]}]),
    )
}

/// Returns a shared policy group whose ID is its name, and that sets a header to `value`.
pub(super) fn group(name: &str, cross_id: &str, value: &str) -> Value {
    let step = json!({"policy": "transform-headers", "configuration": {"addHeaders": [{"name": "X-Key", "value": value}]}});
    let spec =
        json!({"crossId": cross_id, "apiType": "proxy", "phase": "request", "steps": [step]});
    with(
        manifest("SharedPolicyGroup", name, spec),
        "metadata.id",
        name,
    )
}

pub(super) fn dictionary(name: &str, value: &str) -> Value {
    manifest(
        "Dictionary",
        name,
        json!({"type": "manual", "properties": {"key": value}}),
    )
}
