//! Keeps a session of revision 2025-11-25 with its endpoint and its caller. The server cannot check the caller, because
//! it never sees their credential. The client's session ID is `ENDPOINT.MAC.ID`, so edges store nothing.

use aws_lc_rs::{constant_time::verify_slices_are_equal, hmac};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use http::{HeaderName, HeaderValue, StatusCode};
use tidegate_edge_core::{
    balance::stable_hash, error_keys::MCP_SESSION_NOT_FOUND, plan::CompiledPlan,
};
use tidegate_policy::{Exchange, Failure};

use super::{session_owner::SessionOwner, state::Mcp};
use crate::{
    endpoint::{CompiledEndpoint, Destination},
    exchange::{
        call::Transfer,
        failures::failure,
        signed_id::{caller, owner, owner_after_steps},
        worker_snapshot::Route,
    },
};

const SESSION_ID: HeaderName = HeaderName::from_static("mcp-session-id");
const MAC_BYTES: usize = 16;

impl<'s> Mcp<'s> {
    /// Restores the server's session ID in a request, and sends that to its endpoint.
    pub(super) fn pin_session(
        &mut self,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'s>,
        plan: &CompiledPlan,
    ) -> Result<(), Box<Failure>> {
        self.caller = caller(exchange, plan);
        if self.api.signs_ids {
            self.task_owner = owner(exchange, plan);
            let known = owner_after_steps(&self.task_owner, exchange);
            self.session_owner = Some(SessionOwner::new(known));
        }
        let headers = &mut exchange.request.headers;
        let marked = headers.find_value(&SESSION_ID);
        headers.discard(&SESSION_ID);
        let has_sessions = self.api.tools.is_none() && !self.message.is_stateless();
        if let Some(marked) = marked.filter(|_| has_sessions) {
            let (destination, id) = self
                .find_session(&marked, exchange, transfer)
                .ok_or_else(not_found)?;
            exchange.request.headers.set(SESSION_ID, id);
            self.session_endpoint = Some(stable_hash(&destination.endpoint.name));
            transfer.balancing.pin(destination);
        }
        Ok(())
    }

    /// Rejects the session of another user, once the steps have identified the caller.
    pub(super) fn check_session_owner(
        &mut self,
        exchange: &Exchange,
        route: &Route<'_>,
    ) -> Result<(), Box<Failure>> {
        if let Some(owner) = &mut self.session_owner
            && !owner.verify(owner_after_steps(&self.task_owner, exchange), route)
        {
            return Err(not_found());
        }
        Ok(())
    }

    /// Replaces the server's session ID in a response by the client's.
    pub(super) fn mark_session(&self, exchange: &mut Exchange, transfer: &Transfer<'_>) {
        if let (Some(id), Some(called)) = (
            exchange.response.headers.find_text(&SESSION_ID),
            &transfer.called,
        ) && let Some(keys) = &transfer.route.info.session_key
            && let Some(id) = match &self.session_owner {
                Some(owner) => owner.sign(id, transfer.route),
                None => Some(id.to_owned()),
            }
            && let Some(marked) = self.marked(
                transfer.route,
                keys.current(),
                stable_hash(&called.destination.endpoint.name),
                &id,
            )
        {
            exchange.response.headers.set(SESSION_ID, marked);
        }
    }

    fn marked(
        &self,
        route: &Route<'_>,
        key: &[u8; 32],
        endpoint: u64,
        id: &str,
    ) -> Option<HeaderValue> {
        // An ID of one form is never taken for the other.
        let form = if self.api.signs_ids {
            " with owner"
        } else {
            ""
        };
        let signed = format!(
            "MCP session{form}\n{}\n{endpoint}\n{id}\n{}",
            route.info.id, self.caller
        );
        let mac = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), signed.as_bytes());
        format!(
            "{endpoint:x}.{}.{id}",
            URL_SAFE_NO_PAD.encode(&mac.as_ref()[..MAC_BYTES])
        )
        .try_into()
        .ok()
    }

    fn find_session(
        &mut self,
        marked: &HeaderValue,
        exchange: &Exchange,
        transfer: &Transfer<'s>,
    ) -> Option<(Destination<'s>, HeaderValue)> {
        let mut parts = marked.to_str().ok()?.splitn(3, '.');
        let (hash, id) = (u64::from_str_radix(parts.next()?, 16).ok()?, parts.nth(1)?);
        let keys = transfer.route.info.session_key.as_ref()?;
        keys.accepted()
            .filter_map(|key| self.marked(transfer.route, key, hash, id))
            .find(|valid| verify_slices_are_equal(valid.as_bytes(), marked.as_bytes()).is_ok())?;
        let id = match &mut self.session_owner {
            Some(owner) => owner.receive(id)?,
            None => id,
        };
        find_endpoint(hash, exchange, transfer).zip(id.parse().ok())
    }
}

/// Returns the available endpoint whose name has this hash.
pub(super) fn find_endpoint<'s>(
    hash: u64,
    exchange: &Exchange,
    transfer: &Transfer<'s>,
) -> Option<Destination<'s>> {
    let is_named = |endpoint: &CompiledEndpoint| stable_hash(&endpoint.name) == hash;
    let (worker, endpoints) = (transfer.worker, &transfer.route.backend.endpoints);
    worker.random(|random| endpoints.choose_where(exchange, is_named, random))
}

/// The status makes the client start a new session.
fn not_found() -> Box<Failure> {
    failure(
        StatusCode::NOT_FOUND,
        MCP_SESSION_NOT_FOUND,
        "Session not found",
    )
}
