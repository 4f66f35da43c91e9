//! Clients that log in to a broker. What they say goes there as it came, and so do the answers; the edge reads along, to know
//! when the client is let in, and as whom.

use std::{fmt, io, mem, time::Duration};

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, Frame, ReadError, RequestHead,
    typed::{
        self,
        messages::{SaslAuthenticateRequest, SaslHandshakeRequest},
    },
};
use tidegate_sasl::Mechanism;

use super::{
    Access,
    conversation::{Conversation, Proof},
    framing::{Form, refused},
    handshake::{Authentication, State, Worker},
    judge::{self, Denied, judge},
    step::{Refusal, Step},
};
use crate::login::Ask;

/// What a broker makes of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Refused,
    /// The client has to say more.
    Asked,
    /// The client is in, for this time if it is limited.
    Accepted(Option<Duration>),
}

/// A SASL token of the client, and how it was framed.
#[derive(Clone, Copy)]
struct SaslToken<'a> {
    bytes: &'a [u8],
    form: Form,
}

impl Authentication {
    /// Takes a frame, as [`Self::take`] does.
    pub(super) async fn relay(
        &mut self,
        frame: &Bytes,
        access: &Access,
        worker: &Worker,
        broker: &mut impl Ask,
    ) -> Step {
        let was_under_way = self.is_under_way();
        if was_under_way && let Some((token, form)) = self.token(frame) {
            return self
                .relay_token(
                    frame,
                    SaslToken {
                        bytes: &token,
                        form,
                    },
                    access,
                    worker,
                    broker,
                )
                .await;
        }
        // The edge keeps the order, and takes no mechanism that it could not follow.
        let step = self.consider(frame, access, worker).await;
        if was_under_way || !self.is_under_way() {
            return step;
        }
        relay_handshake(frame, broker).await
    }

    /// The token that a frame holds, and how it is wrapped.
    fn token(&self, frame: &Bytes) -> Option<(Bytes, Form)> {
        if let State::Talking { is_raw: true, .. } = self.state {
            return Some((frame.clone(), Form::Raw));
        }
        let head = RequestHead::read(frame).ok()?;
        if head.key != ApiKey::SASL_AUTHENTICATE {
            return None;
        }
        let request = typed::read_request::<SaslAuthenticateRequest>(&head, frame).ok()?;
        let form = Form::Response {
            version: head.version,
            correlation: head.correlation,
        };
        Some((request.auth_bytes, form))
    }

    async fn relay_token(
        &mut self,
        frame: &Bytes,
        token: SaslToken<'_>,
        access: &Access,
        worker: &Worker,
        broker: &mut impl Ask,
    ) -> Step {
        let SaslToken { bytes: token, form } = token;
        let State::Talking {
            conversation,
            is_raw,
        } = mem::replace(&mut self.state, State::Idle)
        else {
            return refused(Refusal::Protocol);
        };
        let mechanism = conversation.mechanism();
        let Ok(user) = conversation.overhear(token) else {
            return self.refuse(form, worker).await;
        };
        let answer = match broker.ask(Frame::unchanged(frame.clone())).await {
            Ok(answer) => answer,
            // Tokens without heads are refused by the end of the connection.
            Err(error) if is_raw && error.kind() == io::ErrorKind::UnexpectedEof => {
                return self.refuse(form, worker).await;
            }
            Err(error) => return unheard(&error),
        };
        let verdict = Verdict::read(&answer, form, mechanism);
        let answer = Frame::unchanged(answer);
        let lifetime = match verdict {
            Ok(Verdict::Accepted(lifetime)) => lifetime,
            Ok(Verdict::Asked) => {
                let conversation = Conversation::Relayed { mechanism, user };
                self.state = State::Talking {
                    conversation,
                    is_raw,
                };
                return Step::Answer(answer);
            }
            Ok(Verdict::Refused) => {
                return Step::Refused {
                    answer: Some(answer),
                    delay: judge::delay(&self.peer, worker).await,
                    reason: Refusal::Credentials,
                };
            }
            Err(error) => return unheard(&error),
        };
        let proof = Proof::Accepted { user, lifetime };
        match judge(Some((mechanism, &proof)), &self.peer, access, worker).await {
            Ok(client) => self.let_in(mechanism, client, form, Some(answer)),
            Err(Denied::Undecided) => refused(Refusal::Undecided),
            Err(Denied::Credentials) => self.refuse(form, worker).await,
        }
    }
}

/// Asks whether the broker has the mechanism, too.
async fn relay_handshake(frame: &Bytes, broker: &mut impl Ask) -> Step {
    let answer = match broker.ask(Frame::unchanged(frame.clone())).await {
        Ok(answer) => answer,
        Err(error) => return unheard(&error),
    };
    // It looks the same in all versions.
    match typed::read_response::<SaslHandshakeRequest>(0, &answer) {
        Ok(agreed) if agreed.error_code == 0 => Step::Answer(Frame::unchanged(answer)),
        Ok(_refused) => Step::Refused {
            answer: Some(Frame::unchanged(answer)),
            delay: Duration::ZERO,
            reason: Refusal::Mechanism,
        },
        Err(error) => unheard(&error),
    }
}

/// The client hears nothing that would make it give up, and comes again.
fn unheard(error: &dyn fmt::Display) -> Step {
    tracing::debug!(%error, "no broker says whether a Kafka client may come in");
    refused(Refusal::Undecided)
}

impl Verdict {
    fn read(answer: &Bytes, form: Form, mechanism: Mechanism) -> Result<Self, ReadError> {
        let (token, lifetime_ms) = match form {
            Form::Raw => (answer.clone(), 0),
            Form::Response { version, .. } => {
                let answer = typed::read_response::<SaslAuthenticateRequest>(version, answer)?;
                if answer.error_code != 0 {
                    return Ok(Self::Refused);
                }
                (answer.auth_bytes, answer.session_lifetime_ms)
            }
        };
        let is_last = match mechanism {
            Mechanism::Plain | Mechanism::AwsMskIam => true,
            // Now the broker proves that it knows the password (RFC 5802 §7).
            Mechanism::Scram(_) => token.starts_with(b"v="),
            // Anything else says what is wrong, and has to be answered (RFC 7628 §3.2.3).
            Mechanism::OAuthBearer => token.is_empty(),
        };
        if !is_last {
            return Ok(Self::Asked);
        }
        let lifetime_ms = u64::try_from(lifetime_ms).unwrap_or(0);
        let lifetime = (lifetime_ms > 0).then(|| Duration::from_millis(lifetime_ms));
        Ok(Self::Accepted(lifetime))
    }
}

#[cfg(test)]
mod tests {
    use tidegate_edge_core::plan::Security;
    use tidegate_kafka_codec::Text;
    use tidegate_sasl::{Login as Credentials, scram::Hash};

    use super::*;
    use crate::{
        authentication::tests::{
            Gateway, KEY, START_MS, access_by, bearer, jwt_with_secret, keys, plain, plan, request,
            token, user,
        },
        login::{SaltedPasswords, log_in},
    };

    /// An edge that has a broker decide. The broker is a gateway, too: it speaks the other side of every mechanism.
    struct Relay {
        edge: Gateway,
        broker: Gateway,
    }

    impl Relay {
        fn to(plans: Vec<Security>) -> Self {
            let mut edge = Gateway::new(vec![Security::KeyLess]);
            edge.access = access_by(vec![plan(Security::KeyLess)], Vec::new(), true);
            let peer = edge.authentication.peer.clone();
            edge.authentication = Authentication::new(peer, &edge.access);
            Self {
                edge,
                broker: Gateway::new(plans),
            }
        }

        async fn log_in(&mut self, credentials: &Credentials) -> Result<Option<Duration>, String> {
            let services = self.edge.worker.services.clone();
            let passwords = SaltedPasswords::default();
            let outcome = log_in(credentials, self, &passwords, &services).await;
            outcome.map_err(|error| error.to_string())
        }

        fn later(&self, ms: u64) {
            self.edge.later(ms);
            self.broker.later(ms);
        }
    }

    impl Ask for Relay {
        async fn ask(&mut self, request: Frame) -> io::Result<Bytes> {
            let Gateway {
                authentication,
                access,
                worker,
                ..
            } = &mut self.edge;
            let frame = request.content();
            let step = authentication.take(&frame, access, worker, &mut self.broker);
            let step = step.await;
            self.edge.tell(step)
        }
    }

    fn scram(password: &str) -> Credentials {
        Credentials::Scram {
            hash: Hash::Sha256,
            user: user(),
            password: password.to_owned(),
        }
    }

    #[tokio::test]
    async fn a_client_is_who_the_broker_has_let_in() {
        for (good, bad) in [
            (plain(&user(), KEY), plain(&user(), "another-key")),
            (scram(KEY), scram("another-key")),
        ] {
            let mut relay = Relay::to(keys());
            assert_eq!(relay.log_in(&good).await, Ok(None));
            assert!(relay.edge.authentication.admits(START_MS));
            let client = relay.edge.client();
            assert_eq!(client.principal.as_str(), user());
            assert_eq!(client.mechanism, Some(good.mechanism()));
            // The broker knows it by another name, which the edge does not hear of.
            assert_eq!(relay.broker.client().principal.as_str(), "shop");

            let mut relay = Relay::to(keys());
            let refused = relay.log_in(&bad).await.unwrap_err();
            assert!(refused.contains("SaslAuthenticationFailed"), "{refused}");
            assert_eq!(relay.edge.refusal(), Some(Refusal::Credentials));
            assert!(!relay.edge.authentication.admits(START_MS));
        }
    }

    #[tokio::test]
    async fn sessions_last_as_long_as_the_broker_says() {
        let mut relay = Relay::to(vec![jwt_with_secret()]);
        relay.edge.worker.session_lifetime = Some(Duration::from_secs(1));
        let shown = |ends_ms| bearer(token("shop-client", START_MS + ends_ms));
        let lifetime = relay.log_in(&shown(60_000)).await;
        assert_eq!(lifetime, Ok(Some(Duration::from_secs(60))));
        assert_eq!(relay.edge.client().principal.as_str(), "ANONYMOUS");
        assert!(relay.edge.authentication.admits(START_MS + 59_999));
        assert!(!relay.edge.authentication.admits(START_MS + 60_000));

        relay.later(61_000);
        let lifetime = relay.log_in(&shown(121_000)).await;
        assert_eq!(lifetime, Ok(Some(Duration::from_secs(60))));
        assert!(relay.edge.authentication.admits(START_MS + 61_000));

        // The broker refuses an old token.
        relay.later(200_000);
        let refused = relay.log_in(&shown(0)).await.unwrap_err();
        assert!(refused.contains("invalid_token"), "{refused}");
        assert_eq!(relay.edge.refusal(), Some(Refusal::Credentials));
    }

    #[tokio::test]
    async fn the_broker_says_which_mechanisms_it_has() {
        let mut relay = Relay::to(vec![jwt_with_secret()]);
        let refused = relay.log_in(&plain("a", "b")).await.unwrap_err();
        assert_eq!(refused, "the broker does not offer PLAIN, but OAUTHBEARER");
        assert_eq!(relay.edge.refusal(), Some(Refusal::Mechanism));
    }

    #[tokio::test]
    async fn nobody_gets_past_the_login() {
        let mut relay = Relay::to(keys());
        relay.ask(request(1)).await.unwrap_err();
        assert_eq!(relay.edge.refusal(), Some(Refusal::Protocol));

        // What brokers decide now was up to plans when the client came.
        let mut relay = Relay::to(keys());
        relay.edge.authentication.is_delegated = false;
        relay.ask(request(1)).await.unwrap_err();
        assert_eq!(relay.edge.refusal(), Some(Refusal::Replaced));
    }

    #[tokio::test]
    async fn tokens_without_heads_pass_as_well() {
        let hello = SaslHandshakeRequest::default().with_mechanism(Text::from_static_str("PLAIN"));
        let hello = typed::request(0, 1, "old", &hello).unwrap();
        for (password, refusal) in [(KEY, None), ("wrong", Some(Refusal::Credentials))] {
            let mut relay = Relay::to(keys());
            relay.ask(hello.clone()).await.unwrap();
            let raw = Frame::unchanged(format!("\0{}\0{password}", user()).into());
            let answer = relay.ask(raw).await;
            assert_eq!(answer.is_err(), refusal.is_some(), "{answer:?}");
            assert_eq!(relay.edge.refusal(), refusal);
        }
    }
}
