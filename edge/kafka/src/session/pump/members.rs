//! Keeps the offsets of one log from being used in another; see [`crate::members`].

use std::time::Duration;

use bytes::Bytes;
use tidegate_edge_kafka_client::login::RoundTrip;
use tidegate_kafka_codec::{
    ApiKey, Frame, RequestHead, error_response, response, typed::ResponseError,
};

use super::run::Pump;
use crate::{
    close_reason::CloseReason,
    members::{Coordinator, Destination, EpochTag, MemberRequest, Members, Verdict},
};

/// Lets a client open its other connections, and finish its fetches, before a [`Verdict::Disconnect`].
const DISCONNECT_DELAY: Duration = Duration::from_secs(1);

impl Pump<'_> {
    /// Returns the request to forward for that of a group member; `None` if the edge has responded instead.
    pub(super) async fn check_member(
        &self,
        head: &RequestHead,
        frame: &Bytes,
        members: &mut Members,
        connection: impl RoundTrip,
    ) -> Result<Option<(RequestHead, Bytes)>, CloseReason> {
        let untagged = EpochTag::take(head, frame);
        let (tag, head, frame) = match &untagged {
            Some((tag, head, frame)) => (Some(*tag), head, frame),
            None => (None, head, frame),
        };
        let unchanged = || Ok(Some((head.clone(), frame.clone())));
        let is_offered = self.rewriter.borrow().versions(head.key).is_some();
        let Some(request) = MemberRequest::read(head, frame).filter(|_| is_offered) else {
            return unchanged();
        };
        let api = &self.advertised.api;
        let mut coordinator = self.coordinator(connection);
        let connection = &mut coordinator.connection;
        let is_foreign = tag.is_some() && tag != self.own_epoch_tag(&request, connection).await?;
        let verdict = members
            .check(
                &request,
                is_foreign,
                &self.renaming,
                &self.advertised,
                &mut coordinator,
            )
            .await
            .map_err(|_broken| CloseReason::ClusterBroken)?;
        if head.key == ApiKey::CONSUMER_GROUP_HEARTBEAT
            && (matches!(verdict, Verdict::Fence) || tag.is_some() || self.tags_all_epochs())
        {
            // A fenced member can be the first sign of a switch, which has to begin before it rejoins.
            let connection = &mut coordinator.connection;
            let own = self.own_epoch_tag(&request, connection).await?;
            if let Some(own) = own.filter(|_| self.advertised.follows_move()) {
                self.epoch_tags.record_heartbeat(head.correlation, own);
            }
        }
        let error = match verdict {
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
        let rejection = rejection(head, frame, error).ok_or(CloseReason::Unreadable)?;
        self.in_flight.respond(rejection);
        Ok(None)
    }

    /// After a switch, a member may have been fenced on another connection.
    fn tags_all_epochs(&self) -> bool {
        self.epoch_tags.have_begun() || self.advertised.follows_switch()
    }

    /// Returns the tag of the group that a request reaches on this connection; `None` if it may not use the group.
    async fn own_epoch_tag(
        &self,
        request: &MemberRequest<'_>,
        connection: &mut impl RoundTrip,
    ) -> Result<Option<EpochTag>, CloseReason> {
        let Some(group) = self.renaming.broker_group(&request.group) else {
            return Ok(None);
        };
        let id = self.own_cluster_id(connection).await?;
        Ok(Some(EpochTag::of(&self.advertised.api.cluster, id, &group)))
    }

    fn coordinator<C>(&self, connection: C) -> Coordinator<'_, C> {
        Coordinator {
            connection,
            cluster: &self.advertised.api.cluster,
            node: self.node,
        }
    }

    /// See [`Members::remove_moved`].
    pub(super) async fn remove_members(
        &self,
        members: Members,
        destination: &Destination,
        connection: impl RoundTrip,
    ) {
        let mut coordinator = self.coordinator(connection);
        if let Err(error) = members
            .remove_moved(&self.renaming, destination, &mut coordinator)
            .await
        {
            let api = self.advertised.api.id.as_str();
            tracing::warn!(%error, tidegate.api.id = api, "cannot remove a Kafka consumer from its former group");
        }
    }
}

fn rejection(head: &RequestHead, frame: &Bytes, error: ResponseError) -> Option<Frame> {
    let request = head.read_body(frame).ok()?;
    let body = error_response(head.key, head.version, &request, error.code())?;
    Some(response(head.key, head.version, head.correlation, &body))
}
