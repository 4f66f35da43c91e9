//! The stored review of an API.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tidegate_control_admin_core::{AdminError, environment_settings::EnvironmentSettings, etag};
use tidegate_control_rights::{
    AccessError, ENVIRONMENTS, Member, Principal, Target, decode, encode,
};
use tidegate_model::{Kind, access::reviewers};
use tidegate_state::{
    ApiId, ApiRecord, Collection as _, DocumentRecord, Documents, EnvironmentId, Op, Resource,
    ResourceKind, StateReader, UserId, key,
};

use super::groups::{self, Versions};

/// By the ID of their API, which owns them.
pub const REVIEWS: Documents<'static> = Documents::new(Kind::Review.name());

/// The states of Gravitee APIM 4.6.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum State {
    #[default]
    Draft,
    InReview,
    ReviewOk,
    RequestForChanges,
}

impl State {
    pub fn name(self) -> &'static str {
        match self {
            Self::Draft => "DRAFT",
            Self::InReview => "IN_REVIEW",
            Self::ReviewOk => "REVIEW_OK",
            Self::RequestForChanges => "REQUEST_FOR_CHANGES",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Review {
    pub state: State,
    /// Digest of the draft that the state is about.
    pub draft: String,
    /// Who has edited the draft or asked for its review since the last accepted version.
    pub authors: BTreeSet<String>,
    /// Who has set the state, when, and with what message.
    pub actor: String,
    pub time_ms: u64,
    pub message: String,
    /// The digest of the accepted draft, by the number of each deployment that runs one.
    pub accepted: BTreeMap<u64, String>,
    /// The groups as they were deployed when the review was asked for.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: Versions,
    /// The newest accepted version of each group that the API has used, for rollbacks.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub accepted_groups: Versions,
}

impl Review {
    /// Reads the review of the draft `api`, and the revision of its record; 0 without one.
    pub fn of(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        api: &Resource<ApiRecord>,
    ) -> Result<(Self, u64), AdminError> {
        let (mut review, revision) = match REVIEWS.get(state, environment, &api.value.id)? {
            Some(stored) => (decode(&stored.value)?, stored.revision),
            None => (Self::default(), 0),
        };
        // The draft may have changed while no review was required. Only its last writer is known then.
        review.follow(&api.value, &api.actor, api.updated_ms);
        if matches!(review.state, State::InReview | State::ReviewOk) {
            review.follow_groups(state, environment, api)?;
        }
        Ok((review, revision))
    }

    /// Withdraws a request or an acceptance if the draft would run a group that has changed since. A group that the API
    /// already runs can be changed only by an administrator.
    fn follow_groups(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        api: &Resource<ApiRecord>,
    ) -> Result<(), AdminError> {
        for (id, hash) in groups::of_draft(state, environment, &api.value)? {
            let is_covered = self.groups.get(&id) == Some(&hash);
            if !is_covered && !api.value.deployed_groups.contains(&id) {
                let author = groups::version(state, environment, &id)?
                    .map(|(_, author)| author)
                    .unwrap_or_default();
                let message = format!(
                    "the shared policy group {id:?} has changed since the review was asked for"
                );
                self.set(State::Draft, &author, self.time_ms, &message);
                self.authors.insert(author);
            }
        }
        Ok(())
    }

    /// Withdraws a request or an acceptance if `draft` is not the one that it was about.
    pub fn follow(&mut self, draft: &ApiRecord, author: &str, time_ms: u64) {
        let digest = etag::of(&[&draft.document]);
        if self.draft != digest {
            self.draft = digest;
            if self.state == State::ReviewOk {
                self.authors.clear();
            }
            self.authors.insert(author.to_owned());
            self.set(State::Draft, author, time_ms, "");
        }
    }

    pub fn set(&mut self, state: State, actor: &str, time_ms: u64, message: &str) {
        (self.state, self.time_ms) = (state, time_ms);
        (self.actor, self.message) = (actor.to_owned(), message.to_owned());
    }

    pub fn put_op(&self, environment: &EnvironmentId, api_id: &ApiId) -> Op {
        let record = DocumentRecord {
            id: api_id.to_string(),
            name: api_id.to_string(),
            keys: Vec::new(),
            document: encode(self).into(),
            owners: vec![key::resource(ResourceKind::Api, environment, api_id)],
        };
        REVIEWS.put_op(environment, record)
    }
}

/// Returns the state of a draft's review; empty if its environment requires none.
pub(crate) fn state_name(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &Resource<ApiRecord>,
) -> Result<&'static str, AdminError> {
    if EnvironmentSettings::read(state, environment)?.requires_review() {
        Ok(Review::of(state, environment, api)?.0.state.name())
    } else {
        Ok("")
    }
}

/// Requires that the caller is among the reviewers that the environment names, if it names any.
pub fn require_reviewer(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
) -> Result<(), AdminError> {
    let settings = ENVIRONMENTS
        .get(state, EnvironmentId::NONE, environment)?
        .map(|found| decode(&found.value))
        .transpose()?;
    let names = reviewers(&settings.unwrap_or_default());
    let is_caller = |name: &String| {
        principal.is(&name.strip_prefix("group:").map_or_else(
            || Member::User(UserId::unchecked(name)),
            |group| Member::Group(group.to_owned()),
        ))
    };
    if names.is_empty()
        || names.iter().any(is_caller)
        || principal
            .rights(&Target::in_environment(environment))?
            .is_admin()
    {
        return Ok(());
    }
    Err(AccessError::Denied(format!(
        "in {environment}, only these may review: {}",
        names.join(", ")
    ))
    .into())
}
