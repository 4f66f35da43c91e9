//! The objects of an installation. They refer to each other by index, so a test changes them and never removes one.
//! Roles and statuses have Gravitee's names.

use std::net::SocketAddr;

/// The installation's `api.properties.encryption.secret`.
pub const ENCRYPTION_SECRET: &str = "stand-in-secret-of-32-characters";
/// The clear value of every encrypted property.
pub const PROPERTY_VALUE: &str = "password-of-the-backend";
/// A time in 2020, in Unix milliseconds.
pub const PAST_MS: i64 = 1_600_000_000_000;
/// A time in 2096.
pub const FUTURE_MS: i64 = 4_000_000_000_000;

/// The environment `DEFAULT` of the organisation `DEFAULT`.
#[derive(Clone, Debug)]
pub struct Generated {
    pub users: Vec<User>,
    pub groups: Vec<Group>,
    pub apis: Vec<Api>,
    pub applications: Vec<Application>,
    /// Whether the organisation's flow has a Groovy step.
    pub has_groovy_flow: bool,
    pub requires_review: bool,
    /// The endpoint of every proxy API.
    pub upstream: SocketAddr,
    /// The callback of every webhook.
    pub callback_url: String,
}

/// A user. Each also administers a second environment, which must give no right in this one.
#[derive(Clone, Debug)]
pub struct User {
    pub id: String,
    pub name: String,
    pub status: &'static str,
    /// `gravitee`, or the provider `corp`, which maps groups at each login.
    pub source: &'static str,
    pub organization_role: &'static str,
    pub environment_role: &'static str,
}

/// A group, whose default roles are `USER`.
#[derive(Clone, Debug)]
pub struct Group {
    pub id: String,
    pub name: String,
    pub members: Vec<GroupMember>,
}

/// A user's roles in the APIs and applications of a group.
#[derive(Clone, Copy, Debug)]
pub struct GroupMember {
    pub user: usize,
    pub api_role: &'static str,
    pub application_role: &'static str,
}

/// Those who have a role in an API or application.
#[derive(Clone, Debug, Default)]
pub struct Team {
    /// An archived application has none.
    pub owner: Option<Owner>,
    pub members: Vec<Member>,
    pub groups: Vec<usize>,
}

/// A primary owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    User(usize),
    Group(usize),
}

/// A direct member.
#[derive(Clone, Copy, Debug)]
pub struct Member {
    pub user: usize,
    pub role: &'static str,
}

#[derive(Clone, Debug)]
pub struct Api {
    pub id: String,
    pub name: String,
    pub version: &'static str,
    pub path: String,
    pub created_ms: i64,
    pub kind: ApiKind,
    pub state: ApiState,
    pub listing: Listing,
    pub team: Team,
    pub draft: Definition,
    /// Oldest first.
    pub deployments: Vec<Definition>,
    /// Whether the last deployment came from starting the API, which takes the flows and plans of the draft.
    pub is_deployed_by_start: bool,
    pub pages: Vec<Page>,
    pub subscriptions: Vec<Subscription>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ApiKind {
    V2,
    /// A v4 proxy API, which uses the shared policy group.
    V4,
    /// A v4 message API.
    Webhook,
    /// An API of another vendor's gateway, which has no export.
    Federated,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ApiState {
    Started,
    Stopped,
    Deleted,
}

/// How the portal shows an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listing {
    Public,
    Private,
    Unpublished,
}

/// The part of an API that takes effect with a deployment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Definition {
    /// Sent to the upstream, so that a test sees which definition runs.
    pub revision: u32,
    pub has_groovy_step: bool,
    pub has_encrypted_property: bool,
    pub plans: Vec<Plan>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    pub id: String,
    pub name: &'static str,
    pub security: Security,
    pub status: &'static str,
    pub excluded_groups: Vec<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Security {
    Keyless,
    ApiKey,
    Jwt,
    Mtls,
    Push,
}

#[derive(Clone, Debug)]
pub struct Page {
    pub id: String,
    pub name: &'static str,
    /// Whether it is an OpenAPI document of over 50 KB, or else Markdown.
    pub is_openapi: bool,
    pub audience: Audience,
}

/// The readers of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    Public,
    Unpublished,
    ExceptGroup(usize),
    ApiRole(&'static str),
}

#[derive(Clone, Debug)]
pub struct Application {
    pub id: String,
    pub name: String,
    pub status: &'static str,
    pub has_shared_key: bool,
    pub client_id: Option<String>,
    pub team: Team,
}

#[derive(Clone, Debug)]
pub struct Subscription {
    pub id: String,
    pub application: usize,
    pub plan: usize,
    pub status: &'static str,
    pub starting_ms: i64,
    pub ending_ms: Option<i64>,
    /// Newest first. Each subscription has a copy of a shared key.
    pub keys: Vec<Key>,
}

#[derive(Clone, Debug)]
pub struct Key {
    pub id: String,
    pub value: String,
    pub expires_ms: Option<i64>,
    pub is_revoked: bool,
    pub is_paused: bool,
}

impl Generated {
    /// Returns the keys of all subscriptions.
    pub fn keys(&self) -> impl Iterator<Item = &Key> {
        let subscriptions = self.apis.iter().flat_map(|api| &api.subscriptions);
        subscriptions.flat_map(|subscription| &subscription.keys)
    }
}

impl Api {
    /// Deploys the draft.
    pub fn deploy(&mut self) {
        self.deployments.push(self.draft.clone());
    }
}

impl Group {
    /// Returns the roles of a user who is a member.
    #[must_use]
    pub fn member(&self, user: usize) -> Option<&GroupMember> {
        self.members.iter().find(|member| member.user == user)
    }
}

impl Team {
    /// Returns the direct members, with the primary owner if that is a user.
    pub(super) fn users(&self) -> impl Iterator<Item = Member> {
        let owner = match self.owner {
            Some(Owner::User(user)) => Some(Member {
                user,
                role: "PRIMARY_OWNER",
            }),
            _ => None,
        };
        owner.into_iter().chain(self.members.iter().copied())
    }
}

impl Key {
    pub(super) fn is_expired(&self) -> bool {
        self.expires_ms.is_some_and(is_past)
    }
}

pub(super) fn is_past(time_ms: i64) -> bool {
    time_ms < jiff::Timestamp::now().as_millisecond()
}
