//! What the edge and a broker say to each other when it logs in.

use std::time::Duration;

use tidegate_kafka_codec::{
    Text,
    typed::{
        self, ResponseError,
        messages::{SaslAuthenticateRequest, SaslHandshakeRequest},
    },
};
use tidegate_policy::Services;
use tidegate_sasl::{Client, Login as Credentials, Next};

use super::{SaltedPasswords, bound::LoginError, compile::Ask};

/// What the edge calls itself.
const CLIENT_ID: &str = "tidegate";
/// The first version with tokens in requests.
const HANDSHAKE: i16 = 1;
/// The first version that says how long a session lasts (KIP-368).
const AUTHENTICATE: i16 = 1;

/// Logs in; says after what time the session ends, if it does.
pub(crate) async fn log_in(
    credentials: &Credentials,
    broker: &mut impl Ask,
    passwords: &SaltedPasswords,
    services: &Services,
) -> Result<Option<Duration>, LoginError> {
    choose(credentials, broker).await?;
    let (mut token, mut client) = Client::new(credentials, &rand::random())?;
    loop {
        let request = SaslAuthenticateRequest::default().with_auth_bytes(token.into());
        let request = typed::request(AUTHENTICATE, 1, CLIENT_ID, &request)?;
        let answer = broker.ask(request).await?;
        let answer = typed::read_response::<SaslAuthenticateRequest>(AUTHENTICATE, &answer)?;
        if answer.error_code != 0 {
            let message = answer.error_message.as_deref().unwrap_or_default();
            // A token is refused in two steps, of which the first says more.
            let reason = client.refusal().unwrap_or(message);
            return Err(LoginError::Refused(named(answer.error_code, reason)));
        }
        match client.answer(&answer.auth_bytes)? {
            Next::Send(next) => token = next,
            Next::Prove(question) => {
                let salted = passwords.of(question.salting(), services).await?;
                token = client.prove(question, &salted);
            }
            Next::Done => {
                let lifetime = u64::try_from(answer.session_lifetime_ms).unwrap_or(0);
                return Ok((lifetime > 0).then(|| Duration::from_millis(lifetime)));
            }
        }
    }
}

/// Agrees on the mechanism.
async fn choose(credentials: &Credentials, broker: &mut impl Ask) -> Result<(), LoginError> {
    let mechanism = credentials.mechanism().name();
    let request = SaslHandshakeRequest::default().with_mechanism(Text::from_static_str(mechanism));
    let request = typed::request(HANDSHAKE, 0, CLIENT_ID, &request)?;
    let answer = broker.ask(request).await?;
    let answer = typed::read_response::<SaslHandshakeRequest>(HANDSHAKE, &answer)?;
    match ResponseError::try_from_code(answer.error_code) {
        None => Ok(()),
        Some(ResponseError::UnsupportedSaslMechanism) => {
            let offered: Vec<&str> = answer.mechanisms.iter().map(|offered| &**offered).collect();
            Err(LoginError::Mechanism {
                mechanism,
                offered: offered.join(", "),
            })
        }
        Some(_) => Err(LoginError::Refused(named(answer.error_code, ""))),
    }
}

fn named(code: i16, message: &str) -> String {
    match ResponseError::try_from_code(code) {
        Some(error) => format!("{error:?} {message}").trim_end().to_owned(),
        None => format!("error {code} {message}").trim_end().to_owned(),
    }
}
