//! The stored review of an API.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tidegate_control_access::{ENVIRONMENTS, decode, encode};
use tidegate_model::access::requires_review;
use tidegate_state::{
    ApiRecord, Collection as _, DocumentRecord, Documents, Op, Resource, ResourceKind, StateReader,
    key, level,
};

use crate::{AdminError, etag};

/// By the ID of their API, which owns them.
pub(crate) const REVIEWS: Documents<'static> = Documents {
    kind: "review",
    level: level::USERS,
    is_global: false,
};

/// The states of Gravitee APIM 4.6.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum State {
    #[default]
    Draft,
    InReview,
    ReviewOk,
    RequestForChanges,
}

impl State {
    pub(super) fn name(self) -> &'static str {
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
pub(crate) struct Review {
    pub state: State,
    /// Digest of the draft that the state is about.
    pub(super) draft: String,
    /// Who has edited the draft or asked for its review since the last accepted version.
    pub(super) authors: BTreeSet<String>,
    /// Who has set the state, when, and with what message.
    pub(super) actor: String,
    pub(super) time_ms: u64,
    pub message: String,
    /// The digest of the accepted draft, by the number of each deployment that runs one.
    pub(super) accepted: BTreeMap<u64, String>,
}

impl Review {
    /// Reads the review of the draft `api`, and the revision of its record; 0 without one.
    pub(super) fn of(
        state: &dyn StateReader,
        environment: &str,
        api: &Resource<ApiRecord>,
    ) -> Result<(Self, u64), AdminError> {
        let (mut review, revision) = match REVIEWS.get(state, environment, &api.value.id)? {
            Some(stored) => (decode(&stored.value)?, stored.revision),
            None => (Self::default(), 0),
        };
        // The draft may have changed while no review was required. Only its last writer is known then.
        review.follow(&api.value, &api.actor, api.updated_ms);
        Ok((review, revision))
    }

    /// Withdraws a request or an acceptance if `draft` is not the one that it was about.
    pub(super) fn follow(&mut self, draft: &ApiRecord, author: &str, time_ms: u64) {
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

    pub(super) fn set(&mut self, state: State, actor: &str, time_ms: u64, message: &str) {
        (self.state, self.time_ms) = (state, time_ms);
        (self.actor, self.message) = (actor.to_owned(), message.to_owned());
    }

    pub(super) fn put_op(&self, environment: &str, api_id: &str) -> Op {
        let record = DocumentRecord {
            id: api_id.to_owned(),
            name: api_id.to_owned(),
            keys: Vec::new(),
            document: encode(self).into(),
            owners: vec![key::resource(ResourceKind::Api, environment, api_id)],
        };
        REVIEWS.put_op(environment, record)
    }
}

/// Returns whether an environment deploys only accepted drafts.
pub(crate) fn is_required(state: &dyn StateReader, environment: &str) -> Result<bool, AdminError> {
    match ENVIRONMENTS.get(state, "", environment)? {
        Some(settings) => Ok(requires_review(&decode(&settings.value)?)),
        None => Ok(false),
    }
}

/// Returns the state of a draft's review; empty if its environment requires none.
pub(crate) fn state_name(
    state: &dyn StateReader,
    environment: &str,
    api: &Resource<ApiRecord>,
) -> Result<&'static str, AdminError> {
    match is_required(state, environment)? {
        true => Ok(Review::of(state, environment, api)?.0.state.name()),
        false => Ok(""),
    }
}
