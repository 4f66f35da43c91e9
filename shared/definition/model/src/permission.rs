//! Scopes, permissions and actions. Source of their names: Gravitee APIM 4.6.

#![expect(missing_docs, reason = "the manual says what each permission covers")]

use std::{collections::BTreeMap, fmt};

use strum::{Display, IntoStaticStr, VariantArray};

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

    /// Returns its permissions.
    #[must_use]
    #[rustfmt::skip]
    pub const fn permissions(self) -> &'static [Permission] {
        use Permission as P;
        match self {
            Self::Organization => &[
                P::Audit, P::CustomUserFields, P::Entrypoint, P::Environment, P::IdentityProvider,
                P::IdentityProviderActivation, P::Installation, P::LicenseManagement, P::NotificationTemplates,
                P::Policies, P::Role, P::Settings, P::Tag, P::Tenant, P::User, P::UserToken,
            ],
            Self::Environment => &[
                P::Alert, P::Api, P::ApiHeader, P::Application, P::Audit, P::Category, P::ClientRegistrationProvider,
                P::Dashboard, P::Dictionary, P::Documentation, P::Entrypoint, P::Gateway, P::Group, P::IdentityProviderActivation,
                P::Instance, P::Integration, P::Message, P::Metadata, P::Notification, P::Platform, P::QualityRule,
                P::Settings, P::SharedPolicyGroup, P::Tag, P::Tenant, P::Theme, P::TopApis,
            ],
            Self::Api => &[
                P::Alert, P::Analytics, P::Audit, P::Definition, P::Discovery, P::Documentation, P::Event,
                P::GatewayDefinition, P::Health, P::Log, P::Member, P::Message, P::Metadata, P::Notification, P::Plan,
                P::QualityRule, P::Rating, P::RatingAnswer, P::ResponseTemplates, P::Reviews, P::Subscription,
            ],
            Self::Application => &[
                P::Alert, P::Analytics, P::Definition, P::Log, P::Member, P::Metadata, P::Notification, P::Subscription,
            ],
        }
    }
}

/// What a role may act on. Its scope decides which of these a role can have.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Display, IntoStaticStr, VariantArray,
)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE", const_into_str)]
pub enum Permission {
    Alert,
    Analytics,
    Api,
    ApiHeader,
    Application,
    Audit,
    Category,
    ClientRegistrationProvider,
    CustomUserFields,
    Dashboard,
    Definition,
    Dictionary,
    Discovery,
    Documentation,
    Entrypoint,
    Environment,
    Event,
    Gateway,
    GatewayDefinition,
    Group,
    Health,
    IdentityProvider,
    IdentityProviderActivation,
    Installation,
    Instance,
    Integration,
    LicenseManagement,
    Log,
    Member,
    Message,
    Metadata,
    Notification,
    NotificationTemplates,
    Plan,
    Platform,
    Policies,
    QualityRule,
    Rating,
    RatingAnswer,
    ResponseTemplates,
    Reviews,
    Role,
    Settings,
    SharedPolicyGroup,
    Subscription,
    Tag,
    Tenant,
    Theme,
    TopApis,
    User,
    UserToken,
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
    pub(crate) fn bits(letters: &str) -> Option<u8> {
        letters.chars().try_fold(0, |bits, letter| {
            let mut all = Self::ALL.into_iter();
            Some(bits | all.find(|action| action.letter().eq_ignore_ascii_case(&letter))? as u8)
        })
    }
}

/// One action under one permission, such as `API_PLAN[U]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// Its scope.
    pub scope: Scope,
    /// One of [`Scope::permissions`].
    pub name: Permission,
    /// The action.
    pub action: Action,
}

impl Grant {
    /// Creates a grant.
    #[must_use]
    pub const fn new(scope: Scope, name: Permission, action: Action) -> Self {
        Self {
            scope,
            name,
            action,
        }
    }
}

impl fmt::Display for Grant {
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
pub struct Permissions(pub(crate) BTreeMap<Permission, u8>);

impl Permissions {
    /// Returns whether `action` is allowed under the permission `name`.
    #[must_use]
    pub fn allows(&self, name: Permission, action: Action) -> bool {
        self.0
            .get(&name)
            .is_some_and(|bits| bits & action as u8 != 0)
    }

    /// Adds all actions of `other`.
    pub fn extend(&mut self, other: &Self) {
        for (name, bits) in &other.0 {
            *self.0.entry(*name).or_default() |= bits;
        }
    }

    /// Returns every allowed action, as a grant in `scope`.
    pub fn iter(&self, scope: Scope) -> impl Iterator<Item = Grant> {
        let all = self
            .0
            .keys()
            .flat_map(move |name| Action::ALL.map(|action| Grant::new(scope, *name, action)));
        all.filter(|one| self.allows(one.name, one.action))
    }

    /// Returns each permission with the letters of its actions.
    pub(crate) fn letters(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.0.keys().map(|name| {
            let allowed = Action::ALL
                .into_iter()
                .filter(|action| self.allows(*name, *action));
            (name.into_str(), allowed.map(Action::letter).collect())
        })
    }
}
