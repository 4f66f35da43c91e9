//! Members of an API, and its primary owner. The ID of a user or group is its name.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::admin::v1::{
    self as proto, ListMembersRequest, MemberKind, PutMemberRequest, RemoveMemberRequest, Target,
    TargetKind, TransferOwnershipRequest,
};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    ownership::display_name,
    paging::{Page, Paging},
    response::{Created, Entity, Found, NoContent},
};

/// Memberships read in one call.
const BATCH_SIZE: u32 = 500;

pub(super) fn operations() -> Operations {
    const ALL: &str = "/apis/{apiId}/members";
    const ONE: &str = "/apis/{apiId}/members/{memberId}";
    Ok(vec![
        Operation::new(
            "listApiMembers",
            (Method::GET, ALL),
            "Lists the users who are direct members of an API",
            list,
        )?,
        Operation::new(
            "addApiMember",
            (Method::POST, ALL),
            "Gives a user a role in an API, replacing any other",
            add,
        )?,
        Operation::new(
            "updateApiMember",
            (Method::PUT, ONE),
            "Sets the role of a user in an API",
            update,
        )?,
        Operation::new(
            "removeApiMember",
            (Method::DELETE, ONE),
            "Removes a user from the members of an API",
            remove,
        )?,
        Operation::new(
            "transferOwnership",
            (Method::POST, "/apis/{apiId}/_transfer-ownership"),
            "Makes a user or group the primary owner of an API",
            transfer,
        )?,
    ])
}

/// A user with roles in an API.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Member {
    /// Name of the user.
    id: String,
    display_name: String,
    roles: Vec<Role>,
}

impl Entity for Member {}

#[derive(Debug, Serialize, JsonSchema)]
struct Role {
    name: String,
    /// Always `API`.
    scope: &'static str,
}

impl From<proto::Membership> for Member {
    fn from(membership: proto::Membership) -> Self {
        let member = membership.member.unwrap_or_default();
        let roles = membership.roles.into_iter();
        Self {
            display_name: display_name(&member).to_owned(),
            id: member.name,
            roles: roles.map(|name| Role { name, scope: "API" }).collect(),
        }
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfMember {
    /// ID or name of the API.
    api_id: String,
    /// Name of the user.
    member_id: String,
}

impl RequestPart for OfMember {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct NewMember {
    /// Name of the user.
    #[schemars(length(min = 1))]
    user_id: String,
    #[serde(flatten)]
    role: MemberRole,
}

impl RequestPart for NewMember {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct MemberRole {
    /// An API role, such as `OWNER`.
    #[schemars(length(min = 1))]
    role_name: String,
}

impl RequestPart for MemberRole {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OwnershipTransfer {
    /// Name of the user or group.
    #[schemars(length(min = 1))]
    user_id: String,
    /// Defaults to `USER`.
    #[serde(default)]
    user_type: Option<OwnerType>,
    /// Role of the previous primary owner from now on. Defaults to `OWNER`.
    #[serde(default)]
    po_role: Option<String>,
}

impl RequestPart for OwnershipTransfer {}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
pub(super) enum OwnerType {
    User,
    Group,
}

impl OwnerType {
    pub(super) fn kind(named: Option<Self>) -> MemberKind {
        match named {
            Some(Self::Group) => MemberKind::Group,
            Some(Self::User) | None => MemberKind::User,
        }
    }
}

fn target(caller: &Caller, api: String) -> Target {
    Target {
        kind: TargetKind::Api.into(),
        environment: caller.environment.clone(),
        id: api,
        ..Target::default()
    }
}

pub(super) fn member(kind: MemberKind, name: String) -> proto::MemberRef {
    proto::MemberRef {
        kind: kind.into(),
        name,
        ..proto::MemberRef::default()
    }
}

/// Reads all memberships in a target.
pub(super) async fn memberships(
    caller: &Caller,
    target: Target,
) -> Result<Vec<proto::Membership>, Problem> {
    let mut request = ListMembersRequest {
        target: Some(target),
        page_size: BATCH_SIZE,
        ..ListMembersRequest::default()
    };
    let mut all = Vec::new();
    loop {
        let found = caller
            .members()
            .list_members(request.clone())
            .await?
            .into_inner();
        all.extend(found.memberships);
        if found.next_page_token.is_empty() {
            return Ok(all);
        }
        request.page_token = found.next_page_token;
    }
}

async fn list(caller: Caller, input: Input<OfApi, Paging>) -> Result<Found<Page<Member>>, Problem> {
    // The total count needs every page.
    let mut all = memberships(&caller, target(&caller, input.path.api_id)).await?;
    let is_user = |member: &proto::MemberRef| member.kind() == MemberKind::User;
    all.retain(|one| one.member.as_ref().is_some_and(is_user));
    let (users, total) = input.query.of(all.into_iter().map(Member::from).collect());
    Ok(Found(Page::new(&caller, input.query, users, total)))
}

async fn add(
    caller: Caller,
    input: Input<OfApi, Nothing, NewMember>,
) -> Result<Created<Member>, Problem> {
    let path = OfMember {
        api_id: input.path.api_id,
        member_id: input.body.user_id,
    };
    put(&caller, path, input.body.role).await.map(Created)
}

async fn update(
    caller: Caller,
    input: Input<OfMember, Nothing, MemberRole>,
) -> Result<Found<Member>, Problem> {
    put(&caller, input.path, input.body).await.map(Found)
}

async fn put(caller: &Caller, path: OfMember, role: MemberRole) -> Result<Member, Problem> {
    let request = PutMemberRequest {
        target: Some(target(caller, path.api_id)),
        member: Some(member(MemberKind::User, path.member_id)),
        roles: vec![role.role_name],
        idempotency_key: caller.idempotency_key.clone(),
    };
    Ok(caller
        .members()
        .put_member(request)
        .await?
        .into_inner()
        .into())
}

async fn remove(caller: Caller, input: Input<OfMember>) -> Result<NoContent, Problem> {
    let request = RemoveMemberRequest {
        target: Some(target(&caller, input.path.api_id)),
        member: Some(member(MemberKind::User, input.path.member_id)),
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.members().remove_member(request).await?;
    Ok(NoContent)
}

async fn transfer(
    caller: Caller,
    input: Input<OfApi, Nothing, OwnershipTransfer>,
) -> Result<NoContent, Problem> {
    let kind = OwnerType::kind(input.body.user_type);
    let request = TransferOwnershipRequest {
        target: Some(target(&caller, input.path.api_id)),
        member: Some(member(kind, input.body.user_id)),
        previous_owner_role: input.body.po_role.unwrap_or_default(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.members().transfer_ownership(request).await?;
    Ok(NoContent)
}
