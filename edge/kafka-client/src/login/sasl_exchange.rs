//! Client side of the SASL exchange with a broker.

use std::time::Duration;

use tidegate_kafka_codec::{
    Text,
    typed::{
        self, ResponseError,
        messages::{SaslAuthenticateRequest, SaslHandshakeRequest},
    },
};
use tidegate_policy::Services;
use tidegate_sasl::{Login as Credentials, Next, SaslClient};

use super::{SaltedPasswords, bound::LoginError, compile::RoundTrip};

/// Kafka client ID of the edge.
const CLIENT_ID: &str = "tidegate";
/// First `SaslHandshake` version that wraps tokens in requests.
const HANDSHAKE_VERSION: i16 = 1;
/// First `SaslAuthenticate` version that returns the session lifetime (KIP-368).
const AUTHENTICATE_VERSION: i16 = 1;

/// Logs in and returns the session lifetime, if it is limited.
///
/// # Errors
/// The connection fails, or the broker rejects the login.
pub async fn log_in(
    credentials: &Credentials,
    broker: &mut impl RoundTrip,
    passwords: &SaltedPasswords,
    services: &Services,
) -> Result<Option<Duration>, LoginError> {
    handshake(credentials, broker).await?;
    let (mut token, mut client) = SaslClient::new(credentials, &rand::random())?;
    loop {
        let request = SaslAuthenticateRequest::default().with_auth_bytes(token.into());
        let request = typed::request(AUTHENTICATE_VERSION, 1, CLIENT_ID, &request)?;
        let response = broker.round_trip(request).await?;
        let response =
            typed::read_response::<SaslAuthenticateRequest>(AUTHENTICATE_VERSION, &response)?;
        if response.error_code != 0 {
            let message = response.error_message.as_deref().unwrap_or_default();
            // A bearer token is rejected in two steps, and the first has the details.
            let reason = client.rejection().unwrap_or(message);
            return Err(LoginError::Rejected(describe_error(
                response.error_code,
                reason,
            )));
        }
        match client.step(&response.auth_bytes)? {
            Next::Send(next) => token = next,
            Next::Prove(challenge) => {
                let salted = passwords
                    .get_or_derive(challenge.salting(), services)
                    .await?;
                token = client.prove(challenge, &salted);
            }
            Next::Done => {
                let lifetime = u64::try_from(response.session_lifetime_ms).unwrap_or(0);
                return Ok((lifetime > 0).then(|| Duration::from_millis(lifetime)));
            }
        }
    }
}

/// Negotiates the mechanism.
async fn handshake(
    credentials: &Credentials,
    broker: &mut impl RoundTrip,
) -> Result<(), LoginError> {
    let mechanism = credentials.mechanism().name();
    let request = SaslHandshakeRequest::default().with_mechanism(Text::from_static_str(mechanism));
    let request = typed::request(HANDSHAKE_VERSION, 0, CLIENT_ID, &request)?;
    let response = broker.round_trip(request).await?;
    let response = typed::read_response::<SaslHandshakeRequest>(HANDSHAKE_VERSION, &response)?;
    match ResponseError::try_from_code(response.error_code) {
        None => Ok(()),
        Some(ResponseError::UnsupportedSaslMechanism) => {
            let offered: Vec<&str> = response
                .mechanisms
                .iter()
                .map(|offered| &**offered)
                .collect();
            Err(LoginError::Mechanism {
                mechanism,
                offered: offered.join(", "),
            })
        }
        Some(_) => Err(LoginError::Rejected(describe_error(
            response.error_code,
            "",
        ))),
    }
}

fn describe_error(code: i16, message: &str) -> String {
    match ResponseError::try_from_code(code) {
        Some(error) => format!("{error:?} {message}").trim_end().to_owned(),
        None => format!("error {code} {message}").trim_end().to_owned(),
    }
}
