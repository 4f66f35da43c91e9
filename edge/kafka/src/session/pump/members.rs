//! Keeps the offsets of one log from being used in another; see [`crate::members`].

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_edge_kafka_client::login::RoundTrip;
use tidegate_kafka_codec::{RequestHead, error_response, response, typed::ResponseError};
use tidegate_kafka_rewrite::Renaming;
use tidegate_policy::KafkaConnection;

use super::run::Pump;
use crate::{
    authentication::AuthenticatedClient,
    close_reason::CloseReason,
    members::{Coordinator, MemberRequest, Verdict},
    routes::KafkaApi,
};

/// Lets a client open its other connections, and finish its fetches, before a [`Verdict::Disconnect`].
const DISCONNECT_DELAY: Duration = Duration::from_secs(1);

impl Pump<'_> {
    /// Returns the request to forward for that of a group member; `None` if the edge has responded instead.
    pub(super) async fn check_member(
        &self,
        head: &RequestHead,
        frame: &Bytes,
        connection: impl RoundTrip,
    ) -> Result<Option<(RequestHead, Bytes)>, CloseReason> {
        let unchanged = || Ok(Some((head.clone(), frame.clone())));
        let is_offered = self.rewriter.borrow().versions(head.key).is_some();
        let Some(request) = MemberRequest::read(head, frame).filter(|_| is_offered) else {
            return unchanged();
        };
        let api = &self.advertised.api;
        let mut coordinator = Coordinator {
            connection,
            cluster: &api.cluster,
            node: self.node,
        };
        let mut members = self.members.take();
        let verdict = members
            .check(&request, &self.renaming, &mut coordinator)
            .await;
        self.members.replace(members);
        let error = match verdict.map_err(|_broken| CloseReason::ClusterBroken)? {
            Verdict::Forward(None) => return unchanged(),
            Verdict::Forward(Some(stamp)) => {
                let frame = request.stamped(stamp).ok_or(CloseReason::Unreadable)?;
                let head =
                    RequestHead::read(&frame).map_err(|_unreadable| CloseReason::Unreadable)?;
                return Ok(Some((head, frame)));
            }
            Verdict::Disconnect => {
                tokio::time::sleep(DISCONNECT_DELAY).await;
                return Err(CloseReason::Replaced);
            }
            Verdict::Retry(error) => error,
            Verdict::Fence => {
                tracing::info!(
                    tidegate.api.id = api.id.as_str(),
                    group = request.group.as_str(),
                    member = request.member.as_str(),
                    "a Kafka consumer must rejoin its group, because its topics may have moved"
                );
                ResponseError::UnknownMemberId
            }
        };
        let body = head.read_body(frame).ok();
        let body =
            body.and_then(|body| error_response(head.key, head.version, &body, error.code()));
        let body = body.ok_or(CloseReason::Unreadable)?;
        self.queue_response(response(head.key, head.version, head.correlation, &body));
        Ok(None)
    }

    /// Whether another version gives the client's topics the same names. If not, the connection gets no grace period:
    /// its client would fetch from one log, and commit to another on a newer connection.
    pub(super) fn renames_like(&self, other: &KafkaApi, client: &AuthenticatedClient) -> bool {
        if self.same_names_in.get() == other.fingerprint {
            return true;
        }
        let mut connection = KafkaConnection::clone(&client.connection);
        connection.api = Arc::clone(&other.access_config.info);
        let policy = other.steps.bind(&Arc::new(connection));
        let is_same = policy
            .ok()
            .is_none_or(|it| Renaming::new(it.client.names).rules() == self.renaming.rules());
        if is_same {
            self.same_names_in.set(other.fingerprint);
        }
        is_same
    }
}
