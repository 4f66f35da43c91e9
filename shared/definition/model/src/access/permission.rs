//! Scopes, permissions and actions. Source of their names: Gravitee APIM 4.6.

use std::{collections::BTreeMap, fmt};

use crate::read::Label;

/// The kind of object in which a role is held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The whole cluster.
    Organization,
    /// One environment.
    Environment,
    /// One API.
    Api,
    /// One application.
    Application,
}

impl Label for Scope {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("ORGANIZATION", Self::Organization),
        ("ENVIRONMENT", Self::Environment),
        ("API", Self::Api),
        ("APPLICATION", Self::Application),
    ];
}

impl Scope {
    /// Returns its name, in upper case.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.label()
    }

    /// Returns the names of its permissions.
    pub fn permissions(self) -> impl Iterator<Item = &'static str> {
        let names = match self {
            Self::Organization => {
                "AUDIT CUSTOM_USER_FIELDS ENTRYPOINT ENVIRONMENT IDENTITY_PROVIDER IDENTITY_PROVIDER_ACTIVATION \
                 INSTALLATION LICENSE_MANAGEMENT NOTIFICATION_TEMPLATES POLICIES ROLE SETTINGS TAG TENANT USER USER_TOKEN"
            }
            Self::Environment => {
                "ALERT API API_HEADER APPLICATION AUDIT CATEGORY CLIENT_REGISTRATION_PROVIDER DASHBOARD DICTIONARY \
                 DOCUMENTATION ENTRYPOINT GROUP IDENTITY_PROVIDER_ACTIVATION INSTANCE INTEGRATION MESSAGE METADATA \
                 NOTIFICATION PLATFORM QUALITY_RULE SETTINGS SHARED_POLICY_GROUP TAG TENANT THEME TOP_APIS"
            }
            Self::Api => {
                "ALERT ANALYTICS AUDIT DEFINITION DISCOVERY DOCUMENTATION EVENT GATEWAY_DEFINITION HEALTH LOG MEMBER \
                 MESSAGE METADATA NOTIFICATION PLAN QUALITY_RULE RATING RATING_ANSWER RESPONSE_TEMPLATES REVIEWS \
                 SUBSCRIPTION"
            }
            Self::Application => {
                "ALERT ANALYTICS DEFINITION LOG MEMBER METADATA NOTIFICATION SUBSCRIPTION"
            }
        };
        names.split(' ')
    }
}

/// What is done to an object. The values are the bits of a set of actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// `C`.
    Create = 8,
    /// `R`.
    Read = 4,
    /// `U`.
    Update = 2,
    /// `D`.
    Delete = 1,
}

impl Action {
    /// In the order `CRUD`.
    pub const ALL: [Self; 4] = [Self::Create, Self::Read, Self::Update, Self::Delete];

    /// Returns its letter of `CRUD`.
    #[must_use]
    pub const fn letter(self) -> char {
        match self {
            Self::Create => 'C',
            Self::Read => 'R',
            Self::Update => 'U',
            Self::Delete => 'D',
        }
    }

    /// Parses letters such as `CRU`, in any order and case, into bits.
    pub(super) fn bits(letters: &str) -> Option<u8> {
        letters.chars().try_fold(0, |bits, letter| {
            let mut all = Self::ALL.into_iter();
            Some(bits | all.find(|action| action.letter().eq_ignore_ascii_case(&letter))? as u8)
        })
    }
}

/// One action under one permission, such as `API_PLAN[U]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Permission {
    /// Its scope.
    pub scope: Scope,
    /// One of [`Scope::permissions`].
    pub name: &'static str,
    /// The action.
    pub action: Action,
}

impl Permission {
    /// Creates a permission.
    #[must_use]
    pub const fn new(scope: Scope, name: &'static str, action: Action) -> Self {
        Self {
            scope,
            name,
            action,
        }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}_{}[{}]",
            self.scope.name(),
            self.name,
            self.action.letter()
        )
    }
}

/// The allowed actions under each permission of one scope.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Permissions(pub(super) BTreeMap<&'static str, u8>);

impl Permissions {
    /// Returns whether `action` is allowed under the permission `name`.
    #[must_use]
    pub fn allows(&self, name: &str, action: Action) -> bool {
        self.0
            .get(name)
            .is_some_and(|bits| bits & action as u8 != 0)
    }

    /// Adds all actions of `other`.
    pub fn extend(&mut self, other: &Self) {
        for (name, bits) in &other.0 {
            *self.0.entry(name).or_default() |= bits;
        }
    }

    /// Returns every allowed action, as a permission of `scope`.
    pub fn iter(&self, scope: Scope) -> impl Iterator<Item = Permission> {
        let all = self
            .0
            .keys()
            .flat_map(move |name| Action::ALL.map(|action| Permission::new(scope, name, action)));
        all.filter(|one| self.allows(one.name, one.action))
    }

    /// Returns each permission with the letters of its actions.
    pub(super) fn letters(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.0.keys().map(|name| {
            let allowed = Action::ALL
                .into_iter()
                .filter(|action| self.allows(name, *action));
            (*name, allowed.map(Action::letter).collect())
        })
    }
}
