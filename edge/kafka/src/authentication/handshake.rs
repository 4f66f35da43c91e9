//! The SASL state machine of one client connection.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_expression::Text;
use tidegate_kafka_codec::{
    ApiKey, Frame, RequestHead,
    typed::{
        self, ResponseError,
        messages::{SaslAuthenticateRequest, SaslHandshakeRequest},
    },
};
use tidegate_policy::{KafkaClient, KafkaConnection, NodeFacts, Services};
use tidegate_sasl::{Mechanism, oauthbearer};

use super::{
    access::Access,
    conversation::{Conversation, Turn},
    framing::{Form, offer, refused},
    grounds::has_same_grounds,
    judge::{self, Client, Denied, judge},
    step::{Refusal, Step},
};
use crate::{login::Ask, peer::Peer};

/// The least time between two authentications of a connection (KIP-368).
const AGAIN_MS_MIN: u64 = 1000;

/// Versions of `SaslHandshake`.
pub(super) const HANDSHAKES: std::ops::RangeInclusive<i16> = 0..=1;

/// How long a client is held that may come again: thousands of them must not come at once.
pub(super) const AGAIN_LATER: Duration = Duration::from_millis(500);

/// What a thread has for the connections that it serves.
#[derive(Debug)]
pub(crate) struct Worker {
    pub(crate) services: Services,
    pub(crate) node: Arc<NodeFacts>,
    /// Time after which clients have to authenticate again, beside what their tokens say.
    pub(crate) session_lifetime: Option<Duration>,
}

/// One client's way to being known, from the first frame to every renewal.
#[derive(Debug)]
pub(crate) struct Authentication {
    pub(super) peer: Peer,
    pub(super) state: State,
    known: Option<Known>,
    /// Whether a broker decides about the client.
    pub(super) is_delegated: bool,
}

#[derive(Debug)]
pub(super) enum State {
    /// Nothing is under way.
    Idle,
    /// Tokens go back and forth.
    Talking {
        conversation: Conversation,
        /// Whether tokens come without the head of a request (`SaslHandshake` version 0).
        is_raw: bool,
    },
}

/// What a renewal is compared with.
#[derive(Debug)]
pub(super) struct Known {
    principal: Text,
    mechanism: Option<Mechanism>,
    connection: Arc<KafkaConnection>,
    since_ms: u64,
    until_ms: Option<u64>,
}

impl Authentication {
    /// `access` is what the API has when the client comes.
    pub(crate) fn new(peer: Peer, access: &Access) -> Self {
        Self {
            peer,
            state: State::Idle,
            known: None,
            is_delegated: access.is_delegated(),
        }
    }

    /// Notes what library is at the other end.
    pub(crate) fn introduce(&mut self, software: KafkaClient) {
        let id = self.peer.client.id.take();
        self.peer.client = KafkaClient { id, ..software };
    }

    /// The connection of a client that does not have to say who it is, before it is served; `None` for all others.
    pub(crate) async fn foresee(
        &self,
        access: &Access,
        worker: &Worker,
    ) -> Option<Arc<KafkaConnection>> {
        if !access.mechanisms().is_empty() {
            return None;
        }
        let client = judge(None, &self.peer, access, worker).await.ok()?;
        Some(client.connection)
    }

    /// Whether tokens are expected and nothing else.
    pub(crate) fn is_under_way(&self) -> bool {
        matches!(self.state, State::Talking { .. })
    }

    /// Whether a frame that begins so has to be here as a whole: it says who the client is, or asks for versions. Of all others the
    /// head is enough.
    pub(crate) fn needs_all(&self, beginning: &[u8]) -> bool {
        const ABOUT_CLIENTS: [ApiKey; 3] = [
            ApiKey::API_VERSIONS,
            ApiKey::SASL_HANDSHAKE,
            ApiKey::SASL_AUTHENTICATE,
        ];
        let key = beginning.first_chunk().copied().map(i16::from_be_bytes);
        let is_raw = matches!(self.state, State::Talking { is_raw: true, .. });
        is_raw || key.is_some_and(|key| ABOUT_CLIENTS.contains(&ApiKey(key)))
    }

    /// Whether a request may be served: the client's session has not ended, and it is not authenticating again.
    pub(crate) fn admits(&self, now_ms: u64) -> bool {
        let known = self.known.as_ref();
        let is_current = |known: &Known| known.until_ms.is_none_or(|until| now_ms < until);
        !self.is_under_way() && known.is_some_and(is_current)
    }

    /// Takes a frame: every one of a client that is not known yet, later only handshakes and tokens. It may be a head alone
    /// unless [`Self::needs_all`] says otherwise. Where logins are delegated, `broker` is asked.
    pub(crate) async fn take(
        &mut self,
        frame: &Bytes,
        access: &Access,
        worker: &Worker,
        broker: &mut impl Ask,
    ) -> Step {
        if self.is_delegated != access.is_delegated() {
            return refused(Refusal::Replaced);
        }
        if self.is_delegated {
            // On the heap, since most connections never need room for it.
            return Box::pin(self.relay(frame, access, worker, broker)).await;
        }
        self.consider(frame, access, worker).await
    }

    /// Decides on a frame without a broker.
    pub(super) async fn consider(
        &mut self,
        frame: &Bytes,
        access: &Access,
        worker: &Worker,
    ) -> Step {
        if let State::Talking { is_raw: true, .. } = self.state {
            return self.hear(frame, Form::Raw, access, worker).await;
        }
        let Ok(head) = RequestHead::read(frame) else {
            return refused(Refusal::Protocol);
        };
        if let Some(id) = &head.client_id {
            self.peer.client.id = Some((&**id).into());
        }
        let form = Form::Response {
            version: head.version,
            correlation: head.correlation,
        };
        match head.key {
            ApiKey::API_VERSIONS => Step::Versions(head),
            ApiKey::SASL_HANDSHAKE if !self.is_under_way() => {
                self.shake_hands(&head, frame, access, worker)
            }
            ApiKey::SASL_AUTHENTICATE if self.is_under_way() => {
                match typed::read_request::<SaslAuthenticateRequest>(&head, frame) {
                    Ok(request) => self.hear(&request.auth_bytes, form, access, worker).await,
                    Err(_unreadable) => refused(Refusal::Protocol),
                }
            }
            ApiKey::SASL_AUTHENTICATE => Step::Refused {
                answer: form.failure(ResponseError::IllegalSaslState),
                delay: Duration::ZERO,
                reason: Refusal::Protocol,
            },
            _ if self.is_under_way() || self.known.is_some() => refused(Refusal::Protocol),
            _ => self.without_sasl(access, worker).await,
        }
    }

    /// Lets in a client that says nothing about itself: its certificate does, or the API has a key-less plan.
    async fn without_sasl(&mut self, access: &Access, worker: &Worker) -> Step {
        if self.is_delegated {
            return refused(Refusal::Protocol);
        }
        match judge(None, &self.peer, access, worker).await {
            Ok(client) => self.know(None, client, None),
            Err(denied) => refused(match denied {
                Denied::Undecided => Refusal::Undecided,
                Denied::Credentials => Refusal::Credentials,
            }),
        }
    }

    fn shake_hands(
        &mut self,
        head: &RequestHead,
        frame: &Bytes,
        access: &Access,
        worker: &Worker,
    ) -> Step {
        let end = |error: ResponseError, reason| Step::Refused {
            answer: offer(head, access, error.code()),
            delay: Duration::ZERO,
            reason,
        };
        if !HANDSHAKES.contains(&head.version) {
            return end(ResponseError::UnsupportedVersion, Refusal::Protocol);
        }
        let Ok(request) = typed::read_request::<SaslHandshakeRequest>(head, frame) else {
            return refused(Refusal::Protocol);
        };
        let now_ms = worker.services.ambient.now_ms();
        let is_too_soon = |known: &Known| now_ms < known.since_ms.saturating_add(AGAIN_MS_MIN);
        let error = if self.known.as_ref().is_some_and(is_too_soon) {
            ResponseError::IllegalSaslState.code()
        } else {
            let asked = Mechanism::named(&request.mechanism);
            let Some(mechanism) = asked.filter(|asked| access.mechanisms().contains(asked)) else {
                return end(ResponseError::UnsupportedSaslMechanism, Refusal::Mechanism);
            };
            self.state = State::Talking {
                conversation: Conversation::new(mechanism),
                is_raw: head.version == 0,
            };
            0
        };
        offer(head, access, error).map_or_else(|| refused(Refusal::Protocol), Step::Answer)
    }

    /// Takes a token.
    async fn hear(&mut self, token: &[u8], form: Form, access: &Access, worker: &Worker) -> Step {
        let state = std::mem::replace(&mut self.state, State::Idle);
        let State::Talking {
            conversation,
            is_raw,
        } = state
        else {
            return refused(Refusal::Protocol);
        };
        let mechanism = conversation.mechanism();
        let (proof, last) = match conversation.hear(token, access) {
            Turn::Ask(question, next) => return self.ask(question, next, is_raw, form),
            Turn::Refused => return self.refuse(form, worker).await,
            Turn::Proven(proof, last) => (proof, last),
        };
        match judge(Some((mechanism, &proof)), &self.peer, access, worker).await {
            Ok(client) => {
                let lifetime = client.lifetime_ms(worker.services.ambient.now_ms());
                self.let_in(mechanism, client, form, form.answer(last, lifetime))
            }
            Err(Denied::Undecided) => refused(Refusal::Undecided),
            // The client hears why, and has to say that it has heard (RFC 7628 §3.2.3).
            Err(Denied::Credentials) if mechanism == Mechanism::OAuthBearer => {
                let reason = oauthbearer::INVALID_TOKEN.to_vec();
                self.ask(reason, Conversation::TokenRefused, is_raw, form)
            }
            Err(Denied::Credentials) => self.refuse(form, worker).await,
        }
    }

    /// Serves a client that has proven who it is, if it is still the one that the connection belongs to.
    pub(super) fn let_in(
        &mut self,
        mechanism: Mechanism,
        client: Client,
        form: Form,
        answer: Option<Frame>,
    ) -> Step {
        if self.was_another(mechanism, &client) {
            return Step::Refused {
                answer: form.failure(ResponseError::SaslAuthenticationFailed),
                delay: Duration::ZERO,
                reason: Refusal::Changed,
            };
        }
        let known = self.known.as_ref();
        if known.is_none_or(|known| has_same_grounds(&known.connection, &client.connection)) {
            return self.know(Some(mechanism), client, answer);
        }
        Step::Refused {
            answer,
            delay: Duration::ZERO,
            reason: Refusal::Replaced,
        }
    }

    /// Sends a token that the client has to answer.
    fn ask(&mut self, token: Vec<u8>, next: Conversation, is_raw: bool, form: Form) -> Step {
        self.state = State::Talking {
            conversation: next,
            is_raw,
        };
        let question = form.answer(token, None);
        question.map_or_else(|| refused(Refusal::Protocol), Step::Answer)
    }

    pub(super) async fn refuse(&self, form: Form, worker: &Worker) -> Step {
        Step::Refused {
            answer: form.failure(ResponseError::SaslAuthenticationFailed),
            delay: judge::delay(&self.peer, worker).await,
            reason: Refusal::Credentials,
        }
    }

    /// Whether the connection belongs to somebody else already.
    fn was_another(&self, mechanism: Mechanism, client: &Client) -> bool {
        self.known.as_ref().is_some_and(|known| {
            known.principal != client.principal || known.mechanism != Some(mechanism)
        })
    }

    /// Serves a client from now on, or goes on serving it.
    fn know(
        &mut self,
        mechanism: Option<Mechanism>,
        client: Client,
        answer: Option<Frame>,
    ) -> Step {
        self.known = Some(Known {
            principal: client.principal.clone(),
            mechanism,
            connection: Arc::clone(&client.connection),
            since_ms: client.since_ms,
            until_ms: client.until_ms,
        });
        Step::Known {
            answer,
            client: Box::new(client),
        }
    }
}
