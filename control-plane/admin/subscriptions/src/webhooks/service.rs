//! The `WebhookService` handlers.

use prost::Message as _;
use tidegate_control_admin_core::{AdminError, Call, WriteCall, environment, lookup};
use tidegate_control_distribution::edges::QueryError;
use tidegate_model::{
    ErrorCode,
    api::KAFKA,
    lenient::Lenient as _,
    outline::{EndpointGroup, Outline},
};
use tidegate_proto::{
    admin::v1::{
        GetSubscriptionRequest, ListDeliveriesResponse, ReplayWebhookRequest,
        RotateSigningSecretRequest, RotateSigningSecretResponse, Subscription,
        SubscriptionActionRequest, webhook_service_server,
    },
    sync::v1::{DeliveriesAsk, answer, ask},
};
use tidegate_sealing::webhook::Credential;
use tidegate_state::{
    EnvironmentId, SigningSecretRecord, StateReader, SubscriptionRecord, WebhookRecord,
};
use tidegate_telemetry::clock::now_ms;
use tonic::{Request, Response, Status};

use crate::subscriptions::{
    NEVER_STARTED, SubscriptionService, change, restart, signing_secret, since_ms, start,
    status_name,
};

const DAY_SECONDS: u32 = 86_400;
const OVERLAP_SECONDS_MAX: u32 = 30 * DAY_SECONDS;
/// Secrets that sign at once; each adds a signature to every request.
const SECRETS_MAX: usize = 5;

/// Serves `tidegate.admin.v1.WebhookService`.
#[derive(Debug)]
pub struct WebhookService(pub SubscriptionService);

impl WebhookService {
    /// Edits the webhook of an open subscription. `edit` also gets the subscription as it is stored.
    async fn edit(
        &self,
        call: &WriteCall,
        environment: EnvironmentId,
        id: String,
        edit: impl Fn(
            &dyn StateReader,
            &SubscriptionRecord,
            &mut WebhookRecord,
        ) -> Result<(), AdminError>
        + Send
        + Sync
        + 'static,
    ) -> Result<Response<Subscription>, Status> {
        let (target, wanted) = (environment.clone(), id.clone());
        let prepare = move |state: &dyn StateReader| {
            let stored = lookup::subscription(state, &target, &wanted)?;
            if !stored.value.status().is_open() {
                return Err(wrong_state(status_name(stored.value.status())));
            }
            change(state, &target, &stored, |record| {
                edit(
                    state,
                    &stored.value,
                    record.webhook.as_mut().ok_or_else(no_webhook)?,
                )
            })
        };
        let committed = self.0.store.write(call, prepare).await?;
        let (_, subscription) = self
            .0
            .read_result(call, &committed, environment, id)
            .await?;
        Ok(Response::new(subscription))
    }

    /// As [`Self::edit`], for the request of `method`.
    async fn act(
        &self,
        request: Request<SubscriptionActionRequest>,
        method: &'static str,
        edit: fn(&mut WebhookRecord) -> Result<(), AdminError>,
    ) -> Result<Response<Subscription>, Status> {
        let (call, body) = WriteCall::accept(request, method)?;
        self.edit(
            &call,
            environment(&body.environment)?,
            body.id,
            move |_, _, webhook| edit(webhook),
        )
        .await
    }
}

#[tonic::async_trait]
impl webhook_service_server::WebhookService for WebhookService {
    async fn restart_webhook(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.act(request, "RestartWebhook", |webhook| {
            require_failure(webhook).map(|()| restart(webhook))
        })
        .await
    }

    async fn skip_webhook_message(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.act(request, "SkipWebhookMessage", |webhook| {
            require_failure(webhook)?;
            if webhook.failure_position.is_empty() {
                return Err(AdminError::precondition(
                    ErrorCode::NoFailedMessage,
                    "no message blocks the subscription: remove the cause, and restart it",
                ));
            }
            let position = webhook.failure_position.clone();
            restart(webhook);
            webhook.skip_position = Some(position);
            Ok(())
        })
        .await
    }

    async fn stop_webhook(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.act(request, "StopWebhook", |webhook| {
            webhook.is_stopped = true;
            Ok(())
        })
        .await
    }

    async fn start_webhook(
        &self,
        request: Request<SubscriptionActionRequest>,
    ) -> Result<Response<Subscription>, Status> {
        self.act(request, "StartWebhook", |webhook| {
            start(webhook);
            Ok(())
        })
        .await
    }

    async fn replay_webhook(
        &self,
        request: Request<ReplayWebhookRequest>,
    ) -> Result<Response<Subscription>, Status> {
        let (call, body) = WriteCall::accept(request, "ReplayWebhook")?;
        let environment = environment(&body.environment)?;
        let (target, from_ms) = (environment.clone(), body.from_ms);
        self.edit(
            &call,
            environment,
            body.id,
            move |state, record, webhook| {
                if webhook.accepted_ms == 0 {
                    return Err(wrong_state(status_name(record.status())));
                }
                if webhook.accepted_ms == NEVER_STARTED && from_ms.is_none() {
                    return Err(AdminError::field(
                        "from_ms",
                        "a time: the webhook has never been started",
                    ));
                }
                let api = lookup::live_object(state, &target, &record.api_id)?;
                let outline = Outline::of_field(api.as_ref().map(|api| &api.definition));
                if EndpointGroup::of(outline.endpoint_groups.first()).kind != KAFKA {
                    return Err(AdminError::precondition(
                        ErrorCode::ReplayUnsupported,
                        "only an API that is deployed on Kafka can replay messages",
                    ));
                }
                webhook.replay_from_ms =
                    Some(from_ms.unwrap_or(since_ms(webhook, record.starting_ms)));
                webhook.skip_position = None;
                restart(webhook);
                Ok(())
            },
        )
        .await
    }

    async fn rotate_signing_secret(
        &self,
        request: Request<RotateSigningSecretRequest>,
    ) -> Result<Response<RotateSigningSecretResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        // After a rotation, a retry would derive another secret than the stored one. It is rejected as another request.
        let key_id = self.0.keys.active_id().map_err(AdminError::from)?;
        let content = [body.encode_to_vec(), key_id.into_bytes()].concat();
        let call = WriteCall::new(call, "RotateSigningSecret", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let overlap = body.overlap_seconds.unwrap_or(DAY_SECONDS);
        if overlap > OVERLAP_SECONDS_MAX {
            return Err(AdminError::field("overlap_seconds", "at most 30 days").into());
        }
        let signing_secret = signing_secret(&self.0.mint, &call.seed())?;
        let (key, secret) = (
            self.0.keys.key(&environment).map_err(AdminError::from)?,
            signing_secret.clone(),
        );
        self.edit(&call, environment, body.id, move |_, record, webhook| {
            let sealed = Credential::SubscriptionSecret(&record.id).seal(&key, &secret)?;
            rotate(&mut webhook.secrets, sealed, now_ms(), overlap)
        })
        .await?;
        Ok(Response::new(RotateSigningSecretResponse {
            signing_secret,
        }))
    }

    async fn list_deliveries(
        &self,
        request: Request<GetSubscriptionRequest>,
    ) -> Result<Response<ListDeliveriesResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let (environment, id) = (environment(&body.environment)?, body.id.clone());
        let read = move |state: &dyn StateReader| {
            lookup::subscription(state, &environment, &id)?
                .value
                .webhook
                .ok_or_else(no_webhook)
        };
        let edge_id = self.0.store.read(&call, read).await?.edge_id;
        if edge_id.is_empty() {
            return Ok(Response::new(ListDeliveriesResponse::default()));
        }
        let mut edges = self.0.edges.list().await.into_iter();
        let query = ask::Kind::Deliveries(DeliveriesAsk {
            subscription_id: body.id,
        });
        let response = match edges.find(|(_, edge)| edge.edge_id == edge_id) {
            Some((node, _)) => {
                self.0
                    .edges
                    .query(node, &edge_id, query, call.deadline.at())
                    .await
            }
            None => Err(QueryError::NotConnected),
        };
        let error = match response {
            Ok(answer::Kind::Deliveries(deliveries)) => {
                return Ok(Response::new(ListDeliveriesResponse {
                    edge_id,
                    deliveries: Some(deliveries),
                }));
            }
            Ok(_) => QueryError::Unsupported,
            Err(error) => error,
        };
        let message = format!("cannot query edge {edge_id}, which holds the lease: {error}");
        Err(AdminError::precondition(ErrorCode::EdgeUnreachable, message).into())
    }
}

/// Adds a secret, and lets the earlier ones expire within the overlap.
fn rotate(
    secrets: &mut Vec<SigningSecretRecord>,
    sealed: String,
    now_ms: u64,
    overlap_seconds: u32,
) -> Result<(), AdminError> {
    let latest = now_ms + u64::from(overlap_seconds) * 1000;
    secrets.retain_mut(|secret| {
        *secret
            .expires_ms
            .insert(secret.expires_ms.unwrap_or(latest).min(latest))
            > now_ms
    });
    if secrets.len() >= SECRETS_MAX {
        let message = format!(
            "{SECRETS_MAX} secrets still sign: wait until one expires, or rotate without an overlap"
        );
        return Err(AdminError::precondition(ErrorCode::Limit, message));
    }
    secrets.insert(
        0,
        SigningSecretRecord {
            sealed,
            expires_ms: None,
        },
    );
    Ok(())
}

fn require_failure(webhook: &WebhookRecord) -> Result<(), AdminError> {
    if webhook.failure_cause.is_empty() {
        Err(wrong_state("not in FAILURE"))
    } else {
        Ok(())
    }
}

fn wrong_state(state: &str) -> AdminError {
    AdminError::precondition(
        ErrorCode::SubscriptionState,
        format!("the subscription is {state}"),
    )
}

fn no_webhook() -> AdminError {
    AdminError::precondition(
        ErrorCode::NoWebhook,
        "the subscription is not to a push plan",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotation_never_extends_a_secret_and_keeps_few() {
        let mut secrets = Vec::new();
        for (now_ms, overlap) in [(0, 10), (1000, 10), (2000, 60), (3000, 60), (4000, 60)] {
            rotate(&mut secrets, String::new(), now_ms, overlap).unwrap();
        }
        let expiries: Vec<_> = secrets.iter().map(|secret| secret.expires_ms).collect();
        assert_eq!(
            expiries,
            [None, Some(64_000), Some(63_000), Some(62_000), Some(11_000)]
        );
        assert!(rotate(&mut secrets.clone(), String::new(), 5000, 60).is_err());
        rotate(&mut secrets, String::new(), 5000, 0).unwrap();
        assert_eq!(secrets.len(), 1);
    }
}
