//! A login whose credentials are resolved for one connection.

use std::{io, sync::Arc, time::Duration};

use tidegate_kafka_codec::{ReadError, typed::WriteError};
use tidegate_policy::{Services, Unfinished};
use tidegate_sasl::{Login as Credentials, Malformed, Rejected};

use super::{
    aws::{Account, Unsigned},
    compile::Ask,
    salted::SaltedPasswords,
    talk::log_in,
    token::{TokenError, TokenSource},
};

/// The login of one connection.
#[derive(Debug)]
pub(crate) struct BoundLogin {
    pub(super) bound: Bound,
    /// The broker at the other end.
    pub(crate) host: Arc<str>,
    pub(super) passwords: Arc<SaltedPasswords>,
}

#[derive(Debug)]
pub(super) enum Bound {
    None,
    Given(Credentials),
    Issued(Arc<TokenSource>, Vec<(String, String)>),
    Signed(Account),
}

/// Why a broker does not let the edge in.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoginError {
    #[error("the connection broke")]
    Io(#[from] io::Error),
    #[error("no token")]
    Token(#[from] TokenError),
    #[error("the password cannot be proven: {0}")]
    Password(#[from] Unfinished),
    #[error("the credentials cannot be sent")]
    Credentials(#[from] Malformed),
    #[error("the request to connect cannot be signed: {0}")]
    Unsigned(#[from] Unsigned),
    #[error("the broker does not offer {mechanism}, but {offered}")]
    Mechanism {
        mechanism: &'static str,
        offered: String,
    },
    #[error("the broker refuses: {0}")]
    Refused(String),
    #[error("the broker is not believed")]
    Broker(#[from] Rejected),
    #[error("the broker's answer cannot be read")]
    Unreadable(#[from] ReadError),
    #[error("the question cannot be written")]
    Unwritable(#[from] WriteError),
}

impl BoundLogin {
    /// Logs in on a new connection, or again on a used one. Says after what time the broker ends the session, if it does.
    ///
    /// # Errors
    /// The edge is not let in, or there is no token to show.
    pub(crate) async fn log_in(
        &self,
        broker: &mut impl Ask,
        services: &Services,
    ) -> Result<Option<Duration>, LoginError> {
        let passwords = &*self.passwords;
        match &self.bound {
            Bound::None => Ok(None),
            Bound::Given(credentials) => log_in(credentials, broker, passwords, services).await,
            Bound::Issued(source, extensions) => {
                let (token, extensions) = (source.token(services).await?, extensions.clone());
                log_in(
                    &Credentials::OAuthBearer { token, extensions },
                    broker,
                    passwords,
                    services,
                )
                .await
            }
            Bound::Signed(account) => {
                let signed = account.sign(&self.host, services.ambient.now_ms())?;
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
