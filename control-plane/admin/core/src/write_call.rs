//! The context of a call that writes.

use std::ops::Deref;

use tidegate_control_fairness::Priority;
use tidegate_proto::admin::v1 as proto;
use tonic::{Request, Status};

use crate::{AdminError, Call, authorization::HasSubject};

/// Maximum length of an idempotency key.
const IDEMPOTENCY_KEY_BYTES_MAX: usize = 128;

/// A [`Call`] with the identity of its write, which is executed once however often the client repeats it.
#[derive(Debug, Clone)]
pub struct WriteCall {
    call: Call,
    /// The idempotency key, scoped.
    pub(crate) key: String,
    /// Digest of the request's content.
    pub(crate) digest: [u8; 32],
}

/// A request with an idempotency key. Its digest is stored with the write.
pub trait WriteRequest: HasSubject + prost::Message {
    fn idempotency_key(&self) -> &str;
}

impl WriteCall {
    /// Splits a request into its context and its message. Every handler that writes starts with this, unless it calls
    /// [`Self::new`] with a digest that hides the request's secrets.
    ///
    /// `method` is part of stored keys, so it must not change.
    pub fn accept<T: WriteRequest>(request: Request<T>, method: &str) -> Result<(Self, T), Status> {
        let (call, body) = Call::accept(request)?;
        Ok((
            Self::new(call, method, body.idempotency_key(), &body.encode_to_vec())?,
            body,
        ))
    }

    /// Scopes the client's key to its token and `method`, so that two clients using the same key do not collide. An empty key
    /// is replaced by a random one. `content` is the request's payload.
    pub fn new(
        call: Call,
        method: &str,
        requested: &str,
        content: &[u8],
    ) -> Result<Self, AdminError> {
        let digest = *blake3::hash(content).as_bytes();
        if requested.is_empty() {
            return Ok(Self {
                digest,
                ..Self::once(call)
            });
        }
        if requested.len() > IDEMPOTENCY_KEY_BYTES_MAX || requested.chars().any(char::is_control) {
            return Err(AdminError::field(
                "idempotency_key",
                "at most 128 bytes without control characters",
            ));
        }
        let key = format!("{method}/{}/{requested}", call.identity.token_id);
        Ok(Self { call, key, digest })
    }

    /// Returns the context of a write that no client repeats.
    pub fn once(call: Call) -> Self {
        // Time-ordered keys keep idempotency records adjacent in storage as they are created and pruned.
        let key = format!("auto/{}", uuid::Uuid::now_v7());
        Self {
            call,
            key,
            digest: *blake3::hash(b"").as_bytes(),
        }
    }

    /// Returns the context of a further write of this call: the one numbered `round` among those about `subject`.
    pub fn follow_up(&self, subject: &str, round: u32) -> Self {
        // Hashed for a fixed length, however long the names are.
        let hash = blake3::hash(format!("{}/{subject}", self.key).as_bytes());
        Self {
            key: format!("follow/{hash}/{round}"),
            ..self.clone()
        }
    }

    /// Returns this call with the priority of a withdrawal, for a method of which only some requests withdraw access.
    pub fn to_withdrawal(&self) -> Self {
        let mut withdrawal = self.clone();
        withdrawal.call.priority = Priority::Withdrawal;
        withdrawal
    }

    /// Returns the seed for IDs and secrets that the write generates. It is equal only for the same request.
    pub fn seed(&self) -> String {
        format!(
            "{}/{}",
            self.key,
            blake3::Hash::from_bytes(self.digest).to_hex()
        )
    }
}

impl Deref for WriteCall {
    type Target = Call;

    fn deref(&self) -> &Call {
        &self.call
    }
}

macro_rules! write_requests {
    ($($request:ident)*) => {$(
        impl WriteRequest for proto::$request {
            fn idempotency_key(&self) -> &str {
                &self.idempotency_key
            }
        }
    )*};
}

write_requests! {
    AcceptSubscriptionRequest CreateApplicationRequest CreatePageRequest CreateTokenRequest DeleteApiRequest
    DeleteApplicationRequest DeleteAssetRequest DeleteMediaRequest DeleteNotifierRequest DeleteResourceRequest
    DeleteUserRequest DeployApiRequest DeployAssetRequest ExpireKeyRequest KeyActionRequest MuteAlertRequest
    OffboardUserRequest PlanRequest PutMemberRequest PutPlanRequest RemoveMemberRequest RenewKeyRequest
    ReplayWebhookRequest RestoreApiRequest ReviewRequest RevokeEdgeRequest RevokeTokenRequest RollbackApiRequest
    RolloutRequest RotateSigningKeyRequest RotateSigningSecretRequest StartApiRequest StartRolloutRequest StopApiRequest
    SubscriptionActionRequest TransferOwnershipRequest UndeployAssetRequest UpdateApplicationRequest UpdatePageRequest
    UpdateUserRequest UploadMediaRequest SpecificationRequest RenewCertificateRequest RevokeCertificateRequest
}

impl WriteRequest for tidegate_proto::portal::v1::NotificationsRequest {
    fn idempotency_key(&self) -> &str {
        &self.idempotency_key
    }
}
