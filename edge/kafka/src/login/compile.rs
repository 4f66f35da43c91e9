//! Compiles the login settings of an endpoint, and binds them to a client.

use std::{io, sync::Arc};

use bytes::Bytes;
use tidegate_edge_core::compile::RefusedApi;
use tidegate_expression::Scope;
use tidegate_kafka_codec::Frame;
use tidegate_model::api::{KafkaSasl, PasswordMechanism, SaslExtension};
use tidegate_policy::{KafkaConnection, Unbound};
use tidegate_sasl::{Login as Credentials, scram::Hash};

use super::{
    aws::Account,
    bound::{Bound, BoundLogin},
    phrase::Phrase,
    salted::SaltedPasswords,
    token::{Request, TokenSources, scope_parameter},
};

/// A connection to a broker on which requests can be made one by one. While a client uses it, its own requests wait.
pub(crate) trait Ask {
    /// Sends a request and waits for its response; frames are without their length.
    async fn ask(&mut self, request: Frame) -> io::Result<Bytes>;
}

/// The login of one endpoint, compiled.
#[derive(Debug)]
pub(crate) struct Login {
    way: Way,
    /// SASL extensions of OAUTHBEARER, by key.
    extensions: Vec<(String, Phrase)>,
    /// Tokens are asked for once, whatever number of connections need them.
    tokens: TokenSources,
    passwords: Arc<SaltedPasswords>,
}

#[derive(Debug, PartialEq)]
enum Way {
    None,
    /// Clients do it, each on its connection.
    Delegated,
    Password {
        mechanism: PasswordMechanism,
        user: Phrase,
        password: Phrase,
    },
    Token(Phrase),
    Issued {
        url: Phrase,
        client: Phrase,
        secret: Phrase,
        scope: Option<Phrase>,
        scopes: Option<Phrase>,
    },
    Signed {
        access_key: Phrase,
        secret_key: Phrase,
        session_token: Option<Phrase>,
        region: Option<Phrase>,
    },
}

impl Login {
    /// Compiles the login of the endpoint at `path`. What depends on no client is evaluated now, with `scope`.
    pub(crate) fn compile(
        sasl: &KafkaSasl,
        path: &str,
        scope: &dyn Scope,
    ) -> Result<Self, RefusedApi> {
        let path = format!("{path}.security.sasl.mechanism");
        let phrase = |member: &str, text: &str| compile_field(&path, member, text, scope);
        let optional =
            |member: &str, text: Option<&str>| text.map(|text| phrase(member, text)).transpose();
        let way = match sasl {
            KafkaSasl::None => Way::None,
            KafkaSasl::DelegateToBroker => Way::Delegated,
            KafkaSasl::Password {
                mechanism,
                username,
                password,
            } => Way::Password {
                mechanism: *mechanism,
                user: phrase("username", username)?,
                password: phrase("password", password.expose())?,
            },
            KafkaSasl::OAuthBearerToken { token, .. } => {
                Way::Token(phrase("token", token.expose())?)
            }
            KafkaSasl::OAuthBearer {
                token_url,
                client_id,
                client_secret,
                scope,
                scopes,
                ..
            } => Way::Issued {
                url: phrase("tokenUrl", token_url)?,
                client: phrase("clientId", client_id)?,
                secret: phrase("clientSecret", client_secret.expose())?,
                scope: optional("scope", scope.as_deref())?,
                scopes: optional("scopes", scopes.as_deref())?,
            },
            KafkaSasl::AwsMskIam {
                access_key,
                secret_key,
                session_token,
                region,
            } => Way::Signed {
                access_key: phrase("accessKey", access_key)?,
                secret_key: phrase("secretKey", secret_key.expose())?,
                session_token: optional(
                    "sessionToken",
                    session_token.as_ref().map(|token| token.expose().as_str()),
                )?,
                region: optional("region", region.as_deref())?,
            },
            KafkaSasl::Other(mechanism) => {
                return Err(RefusedApi {
                    path: format!("{path}.type"),
                    message: format!(
                        "found {}, expected NONE, PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, OAUTHBEARER_TOKEN, \
                         DELEGATE_TO_BROKER, or AWS_MSK_IAM with an accessKey",
                        mechanism.as_str()
                    ),
                });
            }
        };
        Ok(Self {
            way,
            extensions: compile_extensions(sasl, &path, scope)?,
            tokens: TokenSources::default(),
            passwords: Arc::default(),
        })
    }

    /// Whether both log in alike, now and for every client.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.way == other.way && self.extensions == other.extensions
    }

    /// Whether clients log in to the brokers themselves.
    pub(crate) fn is_delegated(&self) -> bool {
        matches!(self.way, Way::Delegated)
    }

    /// Whether the edge can log in when no client is there.
    pub(crate) fn is_own(&self) -> bool {
        self.bind(&Arc::from(""), None).is_ok()
    }

    /// Finds the credentials for a connection to the broker `host`: `client` is who it is for, nobody when the edge itself looks
    /// at the cluster.
    ///
    /// # Errors
    /// An expression gives nothing, or needs a client.
    pub(crate) fn bind(
        &self,
        host: &Arc<str>,
        client: Option<&KafkaConnection>,
    ) -> Result<BoundLogin, Unbound> {
        let text = |member: &str, phrase: &Phrase| phrase.text(member, client);
        let optional = |member: &str, phrase: Option<&Phrase>| {
            phrase.map(|phrase| text(member, phrase)).transpose()
        };
        let extensions = self.extensions.iter();
        let extensions =
            extensions.map(|(key, value)| Ok((key.clone(), text("saslExtensions", value)?)));
        let extensions = extensions.collect::<Result<_, Unbound>>()?;
        let bound = match &self.way {
            Way::None => Bound::None,
            // Its client has logged in already.
            Way::Delegated if client.is_some() => Bound::None,
            Way::Delegated => return Err(Unbound::new("type", "no client", "one that logs in")),
            Way::Password {
                mechanism,
                user,
                password,
            } => {
                let (user, password) = (text("username", user)?, text("password", password)?);
                Bound::Given(with_password(*mechanism, user, password))
            }
            Way::Token(token) => Bound::Given(Credentials::OAuthBearer {
                token: text("token", token)?,
                extensions,
            }),
            Way::Issued {
                url,
                client,
                secret,
                scope,
                scopes,
            } => {
                let scopes = optional("scopes", scopes.as_ref())?;
                let request = Request {
                    url: text("tokenUrl", url)?,
                    client: text("clientId", client)?,
                    secret: text("clientSecret", secret)?,
                    scope: optional("scope", scope.as_ref())?
                        .or(scopes.as_deref().map(scope_parameter)),
                };
                Bound::Issued(self.tokens.source(request), extensions)
            }
            Way::Signed {
                access_key,
                secret_key,
                session_token,
                region,
            } => Bound::Signed(Account {
                access_key: text("accessKey", access_key)?,
                secret_key: text("secretKey", secret_key)?,
                session_token: optional("sessionToken", session_token.as_ref())?,
                region: optional("region", region.as_ref())?,
            }),
        };
        Ok(BoundLogin {
            bound,
            host: Arc::clone(host),
            passwords: Arc::clone(&self.passwords),
        })
    }
}

fn compile_field(
    path: &str,
    field: &str,
    text: &str,
    scope: &dyn Scope,
) -> Result<Phrase, RefusedApi> {
    Phrase::compile(text, scope).map_err(|message| RefusedApi {
        path: format!("{path}.{field}"),
        message,
    })
}

fn compile_extensions(
    sasl: &KafkaSasl,
    path: &str,
    scope: &dyn Scope,
) -> Result<Vec<(String, Phrase)>, RefusedApi> {
    let (KafkaSasl::OAuthBearer { extensions, .. }
    | KafkaSasl::OAuthBearerToken { extensions, .. }) = sasl
    else {
        return Ok(Vec::new());
    };
    let compile = |(index, SaslExtension { key, value }): (usize, &SaslExtension)| {
        let field = format!("saslExtensions[{index}].extensionValue");
        Ok((
            key.clone(),
            compile_field(path, &field, value.expose(), scope)?,
        ))
    };
    extensions.iter().enumerate().map(compile).collect()
}

pub(super) fn with_password(
    mechanism: PasswordMechanism,
    user: String,
    password: String,
) -> Credentials {
    let hash = match mechanism {
        PasswordMechanism::Plain => return Credentials::Plain { user, password },
        PasswordMechanism::ScramSha256 => Hash::Sha256,
        PasswordMechanism::ScramSha512 => Hash::Sha512,
    };
    Credentials::Scram {
        hash,
        user,
        password,
    }
}
