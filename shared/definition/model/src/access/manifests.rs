//! The manifests `User` and `Members`. They are not stored as such: `apply` makes accounts and memberships match them.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{MEMBER_NAME_BYTES_MAX, ROLE_NAME_BYTES_MAX};
use crate::schema::{
    Shape::{self, Flag, List, Text},
    TEXTS, object,
};
use crate::{
    Kind, Violation,
    document::PlainKind,
    limits,
    read::{JsonCursor, ViolationCollector},
};

const MEMBERS_MAX: usize = 2000;
/// Maximum roles of one member in one target.
pub const ROLES_MAX: usize = 16;

/// The account of a user, without a password.
pub const USER_MANIFEST: PlainKind = PlainKind {
    kind: Kind::User,
    validate: |spec| validate(spec, user::SHAPE, UserSpec::read_at),
};

/// All members of one target.
pub const MEMBERS: PlainKind = PlainKind {
    kind: Kind::Members,
    validate: |spec| validate(spec, members::SHAPE, MembersSpec::read_at),
};

/// Identifies the person at the OpenID provider who logs in to an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountLink {
    /// The name of a claim, such as `sub`.
    pub claim: String,
    /// Its value.
    pub value: String,
}

/// The `spec` of a `User`. An absent field leaves the account as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserSpec {
    /// The name to show.
    pub display_name: Option<String>,
    /// The e-mail address.
    pub email: Option<String>,
    /// Whether the user is locked out.
    pub disabled: Option<bool>,
    /// Who logs in to it through the OpenID provider.
    pub link: Option<AccountLink>,
}

impl UserSpec {
    /// Reads a valid document.
    #[must_use]
    pub fn read(document: &Value) -> Self {
        Self::read_at(&JsonCursor::root(document, &ViolationCollector::default()))
    }

    fn read_at(at: &JsonCursor<'_>) -> Self {
        let link = at.field("link").filter(|link| link.fields().is_some());
        Self {
            display_name: at.text("displayName", limits::NAME),
            email: at.text("email", limits::NAME),
            disabled: at.field("disabled").map(|_| at.flag("disabled", false)),
            link: link.map(|link| {
                link.reject_undeclared(account_link::SHAPE);
                AccountLink {
                    claim: link.required_text("claim", limits::NAME),
                    value: link.required_text("value", limits::NAME),
                }
            }),
        }
    }
}

/// What the members of a manifest are members of. Objects are given by ID or name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembersTarget {
    /// The cluster.
    Organization,
    /// The environment.
    Environment,
    /// Every API of the environment.
    AllApis,
    /// A group of users.
    Group(String),
    /// An API.
    Api(String),
    /// An application.
    Application(String),
    /// A shared policy group.
    SharedPolicyGroup(String),
    /// A dictionary.
    Dictionary(String),
}

impl MembersTarget {
    const EXPECTED: &str = "organization, environment, all-apis, or KIND/NAME with the kind group, api, application, \
                            shared-policy-group or dictionary";

    fn parse(text: &str) -> Option<Self> {
        let (kind, name) = text.split_once('/').unwrap_or((text, ""));
        Some(
            match (kind.to_ascii_lowercase().as_str(), name.to_owned()) {
                ("organization", name) if name.is_empty() => Self::Organization,
                ("environment", name) if name.is_empty() => Self::Environment,
                ("all-apis", name) if name.is_empty() => Self::AllApis,
                (_, name) if name.is_empty() => return None,
                ("group", name) => Self::Group(name),
                ("api", name) => Self::Api(name),
                ("application", name) => Self::Application(name),
                ("shared-policy-group", name) => Self::SharedPolicyGroup(name),
                ("dictionary", name) => Self::Dictionary(name),
                _ => return None,
            },
        )
    }
}

/// One entry of a `Members` manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberSpec {
    /// The name of the user or group.
    pub name: String,
    /// Whether it is a group.
    pub is_group: bool,
    /// Empty for the default.
    pub roles: Vec<String>,
}

/// The `spec` of a `Members` manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembersSpec {
    /// What they are members of.
    pub target: MembersTarget,
    /// The only environment in which the manifest has an effect; `None` for any.
    pub environment: Option<String>,
    /// The members.
    pub members: Vec<MemberSpec>,
}

impl MembersSpec {
    /// Reads a document; `None` if it is not valid.
    #[must_use]
    pub fn read(document: &Value) -> Option<Self> {
        Self::read_at(&JsonCursor::root(document, &ViolationCollector::default()))
    }

    fn read_at(at: &JsonCursor<'_>) -> Option<Self> {
        let target = at
            .text("target", limits::SHORT_TEXT)
            .as_deref()
            .and_then(MembersTarget::parse);
        match at.field("target") {
            None => at.missing("target", MembersTarget::EXPECTED),
            Some(field) if target.is_none() => field.fail(MembersTarget::EXPECTED),
            Some(_) => {}
        }
        // A forgotten list would prune every member.
        if at.field("members").is_none() {
            at.missing("members", "a list, which may be empty");
        }
        let members = at
            .list("members", MEMBERS_MAX)
            .iter()
            .filter_map(read_member)
            .collect();
        Some(Self {
            environment: at.text("environment", limits::NAME),
            members,
            target: target?,
        })
    }
}

fn read_member(at: &JsonCursor<'_>) -> Option<MemberSpec> {
    at.fields()?;
    at.reject_undeclared(member::SHAPE);
    let [user, group] = ["user", "group"].map(|field| at.text(field, MEMBER_NAME_BYTES_MAX));
    if user.is_some() == group.is_some() {
        at.fail("either user or group");
    }
    Some(MemberSpec {
        is_group: group.is_some(),
        roles: at.texts("roles", ROLES_MAX, ROLE_NAME_BYTES_MAX),
        name: user.or(group)?,
    })
}

fn validate<T>(spec: &Value, object: Shape, read: fn(&JsonCursor<'_>) -> T) -> Vec<Violation> {
    let collector = ViolationCollector::default();
    let at = JsonCursor::root(spec, &collector);
    at.reject_undeclared(object);
    read(&at);
    collector.finish(()).err().unwrap_or_default()
}

object! {
    user {
        /// The name that the console and the portal show. An absent field leaves the account as it is.
        displayName: Text,
        /// The e-mail address.
        email: Text,
        /// Whether the user is locked out.
        disabled: Flag,
        /// Who logs in to the account through the OpenID provider.
        link: account_link::SHAPE,
    }

    account_link {
        /// The name of a claim, such as `sub`.
        claim: Text.required(),
        /// The value of that claim.
        value: Text.required(),
    }

    members {
        /// What they are members of: `organization`, `environment`, `all-apis`, or `KIND/NAME` with the kind `group`, `api`,
        /// `application`, `shared-policy-group` or `dictionary`.
        target: Text.required(),
        /// The only environment in which the manifest has an effect.
        environment: Text,
        /// The members. The list can be empty.
        members: List(&member::SHAPE).required(),
    }

    member {
        /// The name of a user. An entry has either this field or `group`.
        user: Text,
        /// The name of a group.
        group: Text,
        /// The roles. By default the member has the default role of the target.
        roles: TEXTS,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn paths(kind: &PlainKind, spec: &Value) -> Vec<String> {
        (kind.validate)(spec)
            .into_iter()
            .map(|found| found.path)
            .collect()
    }

    #[test]
    fn reads_a_target_whose_name_has_a_slash() {
        let spec = json!({"target": "API/a/b", "members": [{"group": "ops", "roles": ["OWNER"]}]});
        assert!(paths(&MEMBERS, &spec).is_empty());
        let read = MembersSpec::read(&spec).unwrap();
        assert_eq!(read.target, MembersTarget::Api("a/b".to_owned()));
        assert!(read.members[0].is_group);
    }

    #[test]
    fn names_each_wrong_field() {
        assert_eq!(
            paths(&MEMBERS, &json!({"target": "api"})),
            ["target", "members"]
        );
        let both = json!({"target": "environment", "members": [{"user": "a", "group": "b"}]});
        assert_eq!(paths(&MEMBERS, &both), ["members[0]"]);
        assert_eq!(
            paths(&USER_MANIFEST, &json!({"password": "x"})),
            ["password"]
        );
        assert_eq!(
            paths(&USER_MANIFEST, &json!({"link": {"claim": "sub"}})),
            ["link.value"]
        );
    }
}
