//! A login whose credentials are resolved for one connection.

use std::{io, sync::Arc, time::Duration};

use tidegate_kafka_codec::{ReadError, typed::WriteError};
use tidegate_policy::{OffloadError, Services};
use tidegate_sasl::{ClientError, Login as Credentials, Malformed};

use super::{
    aws::{AwsCredentials, SigningError},
    compile::RoundTrip,
    salted::SaltedPasswords,
    sasl_exchange::log_in,
    token::{TokenError, TokenSource},
};

/// The login of one connection.
#[derive(Debug)]
pub struct BoundLogin {
    pub(super) bound: BoundCredentials,
    /// Host name of the broker.
    pub host: Arc<str>,
    pub(super) passwords: Arc<SaltedPasswords>,
}

#[derive(Debug)]
pub(super) enum BoundCredentials {
    None,
    Static(Credentials),
    ClientCredentials(Arc<TokenSource>, Vec<(String, String)>),
    AwsMskIam(AwsCredentials),
}

/// Error logging in to a broker.
#[expect(missing_docs, reason = "the messages describe the variants")]
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    #[error("the connection failed")]
    Io(#[from] io::Error),
    #[error("cannot obtain a token")]
    Token(#[from] TokenError),
    #[error("cannot derive the SCRAM password: {0}")]
    Password(#[from] OffloadError),
    #[error("the credentials cannot be sent")]
    Credentials(#[from] Malformed),
    #[error("cannot sign the connect request: {0}")]
    Signing(#[from] SigningError),
    #[error("the broker does not offer {mechanism}, but {offered}")]
    Mechanism {
        mechanism: &'static str,
        offered: String,
    },
    #[error("the broker rejected the login: {0}")]
    Rejected(String),
    #[error("the broker failed mutual authentication")]
    Broker(#[from] ClientError),
    #[error("cannot parse the broker's response")]
    Unreadable(#[from] ReadError),
    #[error("cannot encode the request")]
    Unwritable(#[from] WriteError),
}

impl LoginError {
    /// Whether the same credentials would fail again.
    pub(crate) fn is_rejection(&self) -> bool {
        matches!(
            self,
            Self::Rejected(_)
                | Self::Mechanism { .. }
                | Self::Credentials(_)
                | Self::Token(TokenError::Status(400..=404))
        )
    }
}

impl BoundLogin {
    /// Logs in, or re-authenticates an existing connection. Returns the session lifetime, if the
    /// broker limits it.
    ///
    /// # Errors
    /// The broker rejects the login, or no token is available.
    pub async fn log_in(
        &self,
        broker: &mut impl RoundTrip,
        services: &Services,
    ) -> Result<Option<Duration>, LoginError> {
        let passwords = &*self.passwords;
        match &self.bound {
            BoundCredentials::None => Ok(None),
            BoundCredentials::Static(credentials) => {
                log_in(credentials, broker, passwords, services).await
            }
            BoundCredentials::ClientCredentials(source, extensions) => {
                let (token, extensions) = (source.token(services).await?, extensions.clone());
                log_in(
                    &Credentials::OAuthBearer { token, extensions },
                    broker,
                    passwords,
                    services,
                )
                .await
            }
            BoundCredentials::AwsMskIam(account) => {
                let signed = account.sign(&self.host, services.time_and_random.now_ms())?;
                log_in(
                    &Credentials::AwsMskIam { signed },
                    broker,
                    passwords,
                    services,
                )
                .await
            }
        }
    }
}
