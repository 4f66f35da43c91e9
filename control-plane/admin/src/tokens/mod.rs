//! Tokens: bearer tokens of people and programs, and those that let edges and nodes join.

mod bundle;
mod lasting;

use bytes::Bytes;
use prost::Message as _;
use tidegate_control_auth::{Role, Token, tls::Tls};
use tidegate_model::tags::is_tag;
use tidegate_proto::admin::v1::{
    CreateTokenRequest, CreateTokenResponse, Identity, ListTokensRequest, ListTokensResponse,
    RevokeTokenRequest, RevokeTokenResponse, Role as WireRole, Token as WireToken, WhoAmIRequest,
    token_service_server,
};
use tidegate_state::{
    Resource, ResourceKind, StateReader, TokenRecord, level,
    op::{DeleteToken, PutToken},
    query,
};
use tidegate_telemetry::clock::now_ms;
use tonic::{Request, Response, Status};

use super::{Call, Decision, Fault, Intent, Mint, Store, bounded_name, environment};

pub(crate) use self::lasting::has_joined_by;
pub use self::lasting::lasting_join_tokens;

/// Most characters of a name.
const NAME_CHARS_MAX: usize = 128;
/// Most tags an edge token may name.
const TAGS_MAX: usize = 64;
/// Longest lifetime in seconds, ten years; longer ones are meant to be none at all.
const TTL_SECONDS_MAX: u64 = 10 * 365 * 86_400;
/// Lifetime of tokens for joining that were given none: they are used at once, or forgotten.
const JOIN_TTL_SECONDS: u64 = 3600;
/// Most newcomers one token may let in.
const USES_MAX: u32 = 100_000;
/// Most characters of a region.
const REGION_CHARS_MAX: usize = 64;
/// Most tokens listed.
const LIST_MAX: usize = query::PAGE_MAX;

/// Serves `tidegate.admin.v1.TokenService`.
#[derive(Debug)]
pub(crate) struct TokenService {
    store: Store,
    mint: Mint,
    tls: Tls,
}

impl TokenService {
    pub(crate) fn new(store: Store, mint: Mint, tls: Tls) -> Self {
        Self { store, mint, tls }
    }
}

#[tonic::async_trait]
impl token_service_server::TokenService for TokenService {
    async fn who_am_i(
        &self,
        request: Request<WhoAmIRequest>,
    ) -> Result<Response<Identity>, Status> {
        let identity = Call::of(&request)?.identity;
        Ok(Response::new(Identity {
            token_id: identity.token_id,
            name: identity.name,
            role: wire_role(Some(identity.role)).into(),
            expires_ms: identity.expires_ms.unwrap_or_default(),
        }))
    }

    async fn create_token(
        &self,
        request: Request<CreateTokenRequest>,
    ) -> Result<Response<CreateTokenResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "CreateToken", &body.idempotency_key, &content)?;
        let role = check(&body)?;
        let secret = self
            .mint
            .secret("token", &intent.seed())
            .map_err(Fault::from)?;
        let token = Token::minted(&secret);
        let joins = matches!(role, Role::Edge | Role::Node);
        let ttl_seconds = match body.ttl_seconds {
            0 if joins => JOIN_TTL_SECONDS,
            seconds => seconds,
        };
        let ttl_ms = ttl_seconds.saturating_mul(1000);
        let environment = match role {
            Role::Edge => environment(&body.environment)?,
            Role::Admin | Role::Viewer | Role::Node => String::new(),
        };
        let bundle = bundle::make(
            &body,
            role,
            token.reveal(),
            &environment,
            self.store.consensus(),
            &self.tls,
        )?;
        let record = TokenRecord {
            id: token.id().to_owned(),
            name: body.name,
            role: role.stored().into(),
            secret_hash: Bytes::copy_from_slice(token.secret_hash().as_bytes()),
            created_ms: now_ms(),
            expires_ms: (ttl_ms > 0).then(|| now_ms().saturating_add(ttl_ms)),
            tags: body.tags,
            region: body.region,
            environment,
            uses_left: joins.then(|| body.uses.max(1)),
            relays: body.relays,
        };
        let id = record.id.clone();
        let decide = move |state: &dyn StateReader| {
            // An older node would forget it of the token.
            if record.relays && query::feature_level(state)? < level::RELAYS {
                let message =
                    "the cluster is at an older feature level: tidegate cluster raise-level first";
                return Err(Fault::refused("FEATURE_LEVEL", message));
            }
            let mut decision = Decision::default();
            // Id and secret follow from the idempotency key: it exists only if this call was done.
            if query::token(state, &record.id)?.is_none() {
                decision.relies_on(ResourceKind::Token, "", &record.id, 0);
                decision.ops.push(
                    PutToken {
                        record: record.clone(),
                    }
                    .into(),
                );
            }
            Ok(decision)
        };
        let committed = self.store.write(&call, &intent, decide).await?;
        let work = move |state: &dyn StateReader| {
            let stored = query::token(state, &id)?;
            stored
                .map(|stored| render(&stored))
                .ok_or_else(|| Fault::not_found("token", &id))
        };
        let rendered = self.store.read_after(&call, &committed, work).await?;
        Ok(Response::new(CreateTokenResponse {
            token: Some(rendered),
            secret: token.reveal(),
            bundle: bundle.map_or_else(String::new, |bundle| bundle.to_text()),
        }))
    }

    async fn list_tokens(
        &self,
        request: Request<ListTokensRequest>,
    ) -> Result<Response<ListTokensResponse>, Status> {
        let call = Call::of(&request)?;
        let work = |state: &dyn StateReader, revision| {
            let found = query::tokens(state, None, LIST_MAX)?;
            Ok(ListTokensResponse {
                revision,
                tokens: found.items.iter().map(render).collect(),
            })
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn revoke_token(
        &self,
        request: Request<RevokeTokenRequest>,
    ) -> Result<Response<RevokeTokenResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "RevokeToken", &body.idempotency_key, &content)?;
        let decide = move |state: &dyn StateReader| {
            let id = body.id.clone();
            let known = !id.is_empty() && !id.chars().any(char::is_control);
            let stored = if known {
                query::token(state, &id)?
            } else {
                None
            };
            let stored = stored.ok_or_else(|| Fault::not_found("token", &id))?;
            let mut decision = Decision::default();
            keep_an_admin(state, &mut decision, &stored.value)?;
            decision.relies_on(ResourceKind::Token, "", &id, stored.revision);
            decision.ops.push(DeleteToken { id }.into());
            Ok(decision)
        };
        self.store.write(&call, &intent, decide).await?;
        Ok(Response::new(RevokeTokenResponse {}))
    }
}

fn check(request: &CreateTokenRequest) -> Result<Role, Fault> {
    bounded_name("name", &request.name, 1, NAME_CHARS_MAX)?;
    let role = match request.role() {
        WireRole::Admin => Role::Admin,
        WireRole::Viewer => Role::Viewer,
        WireRole::Edge => Role::Edge,
        WireRole::Node => Role::Node,
        WireRole::Unspecified => {
            return Err(Fault::field("role", "admin, viewer, edge or node"));
        }
    };
    if request.ttl_seconds > TTL_SECONDS_MAX {
        return Err(Fault::field(
            "ttl_seconds",
            "at most ten years, or 0 for no expiry",
        ));
    }
    if role != Role::Edge && !request.tags.is_empty() {
        return Err(Fault::field(
            "tags",
            "none: only tokens of edges carry tags",
        ));
    }
    if request.tags.len() > TAGS_MAX || !request.tags.iter().all(|tag| is_tag(tag)) {
        return Err(Fault::field("tags", "at most 64 sharding tags"));
    }
    bounded_name("region", &request.region, 0, REGION_CHARS_MAX)?;
    if role != Role::Edge && !request.region.is_empty() {
        return Err(Fault::field("region", "none: only edges have one"));
    }
    if role != Role::Edge && request.relays {
        return Err(Fault::field("relays", "false: only edges can be relays"));
    }
    let joins = matches!(role, Role::Edge | Role::Node);
    if request.uses > USES_MAX || (!joins && request.uses > 0) {
        let expected = "at most 100000, and only for tokens of edges and nodes";
        return Err(Fault::field("uses", expected));
    }
    bundle::check_control(&request.control)?;
    Ok(role)
}

/// Without an administrator nobody could ever make a token again. So another one must be left, also if two revoke each other's
/// token at once, and one that ends does not stand in for one that does not.
fn keep_an_admin(
    state: &dyn StateReader,
    decision: &mut Decision,
    token: &TokenRecord,
) -> Result<(), Fault> {
    if Role::of(token) != Some(Role::Admin) {
        return Ok(());
    }
    let now = now_ms();
    let mut after = None;
    loop {
        let page = query::tokens(state, after.as_deref(), LIST_MAX)?;
        let other = page.items.iter().find(|Resource { value: other, .. }| {
            let stands_in = match other.expires_ms {
                None => true,
                Some(expires_ms) => token.expires_ms.is_some() && expires_ms > now,
            };
            stands_in && other.id != token.id && Role::of(other) == Some(Role::Admin)
        });
        if let Some(other) = other {
            decision.relies_on(ResourceKind::Token, "", &other.value.id, other.revision);
            return Ok(());
        }
        match page.next {
            Some(next) => after = Some(next),
            None => {
                return Err(Fault::refused(
                    "LAST_ADMIN",
                    "this is the last administrator's token that does not end; make another one first",
                ));
            }
        }
    }
}

fn wire_role(role: Option<Role>) -> WireRole {
    match role {
        Some(Role::Admin) => WireRole::Admin,
        Some(Role::Viewer) => WireRole::Viewer,
        Some(Role::Edge) => WireRole::Edge,
        Some(Role::Node) => WireRole::Node,
        None => WireRole::Unspecified,
    }
}

fn render(token: &Resource<TokenRecord>) -> WireToken {
    let record = &token.value;
    WireToken {
        id: record.id.clone(),
        name: record.name.clone(),
        role: wire_role(Role::of(record)).into(),
        created_ms: record.created_ms,
        expires_ms: record.expires_ms.unwrap_or_default(),
        tags: record.tags.clone(),
        uses_left: record.uses_left,
    }
}
