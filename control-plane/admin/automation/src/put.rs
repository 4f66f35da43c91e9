//! Prepares the write that makes an object match its specification.

use std::sync::Arc;

use prost::Message as _;
use serde_json::Value;
use tidegate_control_admin_apis::assets::Assets;
use tidegate_control_admin_apply::{apply, service::FileService};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite, WriteCall, dry_run, lookup, managers::Manager, render, resource,
};
use tidegate_control_admin_subscriptions::subscriptions::Desired;
use tidegate_control_rights::{Member, Principal, decode};
use tidegate_model::{Kind, Notice, NoticeCode, access::default_api_role};
use tidegate_proto::admin::v1::{ApplyRequest, ApplyResponse, ApplyResult, SourceDocument};
use tidegate_state::{Op, Overlay, StateReader, op::WithdrawAsset};

use crate::{
    api_name,
    convert::{Converted, group::check_role_kept, to_manifest},
    group_role,
    groups::GroupResolver,
    members::Members,
    object::{Object, ObjectRef},
    observe::observe,
    pages, rights,
    submission::{Applied, Submission},
    subscription,
};

/// One request to store a specification.
pub(crate) struct Put {
    pub files: Arc<FileService>,
    pub call: WriteCall,
    pub named: ObjectRef,
    /// Without API keys.
    pub specification: Value,
    pub manager: Manager,
    /// Set for a subscription.
    pub subscription: Option<Desired>,
}

/// Whether a write deploys what its specification asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deployment {
    AsSpecified,
    AwaitsReview,
}

impl Put {
    /// The response data is that of `apply`, with one result.
    pub(crate) fn prepare(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        deployment: Deployment,
    ) -> Result<PreparedWrite, AdminError> {
        let (named, environment) = (&self.named, &self.named.environment);
        let (key, stored) = (self.files.keys.key(environment)?, named.find(state)?);
        let mut applied = Applied::default();
        if let Some(stored) = &stored {
            rights::require_update(state, principal, self.files.store.registry(), named, stored)?;
            rights::require_manager(state, named, stored, self.manager)?;
            applied =
                Submission::read(state, &key, environment, named.kind.kind(), stored.id())?.applied;
        }
        let (mut after, mut write) = (Overlay::new(state), PreparedWrite::default());
        let (object, mut result, mut notices) = match &self.subscription {
            Some(desired) => {
                let (id, notices) = subscription::prepare(
                    (&mut after, &mut write),
                    principal,
                    (named, stored.as_ref()),
                    (&self.specification, desired),
                    &mut applied.key_expiries(),
                )?;
                let object = Object::Subscription(lookup::subscription(&after, environment, &id)?);
                let result = ApplyResult {
                    id: id.into(),
                    ..ApplyResult::default()
                };
                (object, result, notices)
            }
            None => {
                let (prepared, result, notices) =
                    self.apply(state, principal, stored.as_ref(), deployment)?;
                dry_run::merge(&mut after, &mut write, prepared)?;
                let object = named.find(&after)?.ok_or_else(|| named.not_found())?;
                (object, result, notices)
            }
        };
        if let (Some(Object::Api(before)), Object::Api(api)) = (&stored, &object) {
            pages::delete_unlisted(
                &mut after,
                &mut write,
                environment,
                (&before.value, &api.value),
            )?;
        }
        let changed = (&object, stored.is_none());
        let states = (state, &after as &dyn StateReader);
        notices.extend(self.members(states, principal, changed, &mut applied, &mut write)?);
        let mut submission = Submission::new(
            self.specification.clone(),
            &self.call.identity.token_id,
            &observe(&after, environment, &object)?,
        );
        submission.applied = applied;
        write.append(submission.store(state, &key, (named, &object), self.manager)?);
        result.notices.extend(notices.iter().map(render::notice));
        write.response = ApplyResponse {
            results: vec![result],
        }
        .encode_to_vec()
        .into();
        Ok(write)
    }

    /// Adds the memberships that follow from the specification to `write`, which leads from `before` to `state`.
    fn members(
        &self,
        (before, state): (&dyn StateReader, &dyn StateReader),
        principal: &Principal<'_>,
        (object, is_new): (&Object, bool),
        applied: &mut Applied,
        write: &mut PreparedWrite,
    ) -> Result<Vec<Notice>, AdminError> {
        let mut notices = Vec::new();
        let Some(members) = Members::of(state, &self.named.environment, object) else {
            return Ok(notices);
        };
        let creator = principal
            .name()
            .filter(|_| is_new && members.target.is_owned())
            .map(|name| Member::User(name.clone()));
        let lists = (&mut applied.members, &self.specification);
        let registry = self.files.store.registry();
        let authorize = |more: &[Op]| {
            registry.authorize(before, principal, &[write.ops.as_slice(), more].concat())
        };
        let listed =
            members.prepare(principal, creator.as_ref(), lists, &authorize, &mut notices)?;
        write.append(listed);
        if matches!(object, Object::Group(_)) {
            let group = (&self.named, &self.specification);
            write.append(group_role::prepare(
                state,
                principal,
                &self.files,
                group,
                &mut notices,
            )?);
        }
        Ok(notices)
    }

    /// Converts the specification, and fills in what depends on the state.
    fn convert(
        &self,
        state: &dyn StateReader,
        stored: Option<&Object>,
        deployment: Deployment,
    ) -> Result<Converted, AdminError> {
        let (named, alias) = (&self.named, stored.and_then(Object::alias));
        let mut converted =
            to_manifest(named, &self.specification, self.manager, alias.as_deref())?;
        let spec = &mut converted.manifest["spec"];
        if named.kind.kind() == Kind::Api {
            GroupResolver::new(state, &named.environment).resolve_excluded(spec)?;
            api_name::make_unique(state, named, spec)?;
        }
        if let Some(Object::Group(group)) = stored {
            check_role_kept(
                &self.specification,
                &default_api_role(&decode(&group.value)?),
            )?;
        }
        if deployment == Deployment::AwaitsReview {
            // Starting it now would serve its previous deployment.
            if matches!(stored, Some(Object::Api(api)) if !api.value.started) {
                spec["state"] = "STOPPED".into();
            }
            let message = "the draft is stored but not deployed, because it needs a review";
            let remedy = format!(
                "Run `tidegate review ask {}`, and apply again once the review is accepted.",
                named.id()
            );
            converted
                .notices
                .push(Notice::new(NoticeCode::ReviewRequired, "", message).with_remedy(remedy));
        }
        Ok(converted)
    }

    /// Returns whether the object is an application whose last specification is the caller's. That may be older than the
    /// records of `apply`.
    fn has_sent_application(
        &self,
        state: &dyn StateReader,
        stored: Option<&Object>,
    ) -> Result<bool, AdminError> {
        let Some(application @ Object::Application(_)) = stored else {
            return Ok(false);
        };
        let environment = &self.named.environment;
        let key = self.files.keys.key(environment)?;
        let last = Submission::read(
            state,
            &key,
            environment,
            Kind::Application,
            application.id(),
        )?;
        Ok(last.is_from(&self.call.identity.token_id))
    }

    /// Prepares the manifest of the specification as `apply` does.
    fn apply(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        stored: Option<&Object>,
        deployment: Deployment,
    ) -> Result<(PreparedWrite, ApplyResult, Vec<Notice>), AdminError> {
        let (files, environment) = (&self.files, &self.named.environment);
        let Converted {
            manifest,
            deploys,
            notices,
        } = self.convert(state, stored, deployment)?;
        // The manifest names the manager. The request does not, so that the pages of an API stay free to follow it.
        let request = ApplyRequest {
            documents: vec![SourceDocument {
                name: format!("{}.json", self.named.hrid),
                content: manifest.to_string().into(),
            }],
            deploy: deploys && deployment == Deployment::AsSpecified,
            label: self.manager.to_string(),
            adopt: self.has_sent_application(state, stored)?,
            ..ApplyRequest::default()
        };
        let mut parsed = apply::parse(
            files.store.registry(),
            environment.clone(),
            files.keys.key(environment)?,
            &request,
            self.call.seed(),
            tidegate_state::query::feature_level(state)?,
        )?;
        if let Some(domains) = &files.domains {
            parsed = parsed.restricted(domains)?;
        }
        let mut write = apply::prepare(state, principal, &parsed)?;
        let response = ApplyResponse::decode(write.response.clone())
            .ok()
            .and_then(|mut response| response.results.pop());
        let mut result =
            response.ok_or_else(|| AdminError::Internal("a manifest has no result".to_owned()))?;
        result
            .notices
            .retain(|notice| notice.code != NoticeCode::Managed.as_str());
        if let Some(Object::Asset(kind, asset)) = stored
            && asset.value.is_deployed
            && !deploys
        {
            resource::require_revision(&mut write, environment, Assets(*kind), asset);
            write.ops.push(
                WithdrawAsset {
                    environment: environment.clone(),
                    kind: asset.value.kind,
                    id: asset.value.id.clone(),
                }
                .into(),
            );
        }
        Ok((write, result, notices))
    }
}
