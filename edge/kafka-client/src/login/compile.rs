//! Compiles the login settings of an endpoint, and binds them to a client.

use std::{io, sync::Arc};

use bytes::Bytes;
use tidegate_edge_core::compile::ApiRejection;
use tidegate_expression::Scope;
use tidegate_kafka_codec::Frame;
use tidegate_model::api::{KafkaSasl, PasswordMechanism, SaslExtension};
use tidegate_policy::{BindError, KafkaConnection};
use tidegate_sasl::{Login as Credentials, scram::Hash};

use super::{
    aws::AwsCredentials,
    bound::{BoundCredentials, BoundLogin},
    credential_template::CredentialTemplate,
    salted::SaltedPasswords,
    token::{TokenRequest, TokenSources, scope_parameter},
};

/// A broker connection for sequential request-response exchanges. If a client owns it, the client's
/// requests wait meanwhile.
pub trait RoundTrip {
    /// Sends a request and waits for its response; frames have no length prefix.
    fn round_trip(&mut self, request: Frame) -> impl Future<Output = io::Result<Bytes>>;
}

/// The login of one endpoint, compiled.
#[derive(Debug)]
pub struct Login {
    method: LoginMethod,
    /// SASL extensions of OAUTHBEARER, by key.
    extensions: Vec<(String, CredentialTemplate)>,
    /// Token caches, shared by all connections.
    tokens: TokenSources,
    passwords: Arc<SaltedPasswords>,
}

#[derive(Debug, PartialEq)]
enum LoginMethod {
    None,
    /// Each client logs in on its own connection.
    Delegated,
    Password {
        mechanism: PasswordMechanism,
        user: CredentialTemplate,
        password: CredentialTemplate,
    },
    Token(CredentialTemplate),
    ClientCredentials {
        url: CredentialTemplate,
        client: CredentialTemplate,
        secret: CredentialTemplate,
        scope: Option<CredentialTemplate>,
        scopes: Option<CredentialTemplate>,
    },
    AwsMskIam {
        access_key: CredentialTemplate,
        secret_key: CredentialTemplate,
        session_token: Option<CredentialTemplate>,
        region: Option<CredentialTemplate>,
    },
}

impl Login {
    /// Compiles the login of the endpoint at `path`. Templates that depend on no client are
    /// evaluated now, with `scope`.
    ///
    /// # Errors
    /// The mechanism is not supported, or an expression is invalid.
    pub fn compile(sasl: &KafkaSasl, path: &str, scope: &dyn Scope) -> Result<Self, ApiRejection> {
        let path = format!("{path}.security.sasl.mechanism");
        let template = |field: &str, text: &str| compile_field(&path, field, text, scope);
        let optional =
            |field: &str, text: Option<&str>| text.map(|text| template(field, text)).transpose();
        let method = match sasl {
            KafkaSasl::None => LoginMethod::None,
            KafkaSasl::DelegateToBroker => LoginMethod::Delegated,
            KafkaSasl::Password {
                mechanism,
                username,
                password,
            } => LoginMethod::Password {
                mechanism: *mechanism,
                user: template("username", username)?,
                password: template("password", password.expose())?,
            },
            KafkaSasl::OAuthBearerToken { token, .. } => {
                LoginMethod::Token(template("token", token.expose())?)
            }
            KafkaSasl::OAuthBearer {
                token_url,
                client_id,
                client_secret,
                scope,
                scopes,
                ..
            } => LoginMethod::ClientCredentials {
                url: template("tokenUrl", token_url)?,
                client: template("clientId", client_id)?,
                secret: template("clientSecret", client_secret.expose())?,
                scope: optional("scope", scope.as_deref())?,
                scopes: optional("scopes", scopes.as_deref())?,
            },
            KafkaSasl::AwsMskIam {
                access_key,
                secret_key,
                session_token,
                region,
            } => LoginMethod::AwsMskIam {
                access_key: template("accessKey", access_key)?,
                secret_key: template("secretKey", secret_key.expose())?,
                session_token: optional(
                    "sessionToken",
                    session_token.as_ref().map(|token| token.expose().as_str()),
                )?,
                region: optional("region", region.as_deref())?,
            },
            KafkaSasl::Other(mechanism) => {
                return Err(ApiRejection {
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
            method,
            extensions: compile_extensions(sasl, &path, scope)?,
            tokens: TokenSources::default(),
            passwords: Arc::default(),
        })
    }

    /// Creates a login with a user name and a password that are not templates.
    pub fn with_password(mechanism: PasswordMechanism, user: String, password: String) -> Self {
        let (user, password) = (
            CredentialTemplate::Known(user),
            CredentialTemplate::Known(password),
        );
        Self {
            method: LoginMethod::Password {
                mechanism,
                user,
                password,
            },
            extensions: Vec::new(),
            tokens: TokenSources::default(),
            passwords: Arc::default(),
        }
    }

    /// Returns true if both log in the same way for every client.
    pub fn is_same(&self, other: &Self) -> bool {
        self.method == other.method && self.extensions == other.extensions
    }

    /// Whether clients log in to the brokers themselves.
    pub fn is_delegated(&self) -> bool {
        matches!(self.method, LoginMethod::Delegated)
    }

    /// Returns true if the edge can log in without a client.
    pub fn has_own_credentials(&self) -> bool {
        self.bind(&Arc::from(""), None).is_ok()
    }

    /// Resolves the credentials for a connection to the broker `host`. `client` is `None` for the
    /// edge's own metadata refresh.
    ///
    /// # Errors
    /// An expression yields no value, or needs a client.
    pub fn bind(
        &self,
        host: &Arc<str>,
        client: Option<&KafkaConnection>,
    ) -> Result<BoundLogin, BindError> {
        let text = |field: &str, template: &CredentialTemplate| template.text(field, client);
        let optional = |field: &str, template: Option<&CredentialTemplate>| {
            template.map(|template| text(field, template)).transpose()
        };
        let extensions = self.extensions.iter();
        let extensions =
            extensions.map(|(key, value)| Ok((key.clone(), text("saslExtensions", value)?)));
        let extensions = extensions.collect::<Result<_, BindError>>()?;
        let bound = match &self.method {
            LoginMethod::None => BoundCredentials::None,
            // The client has already logged in.
            LoginMethod::Delegated if client.is_some() => BoundCredentials::None,
            LoginMethod::Delegated => {
                return Err(BindError::new("type", "no client", "one that logs in"));
            }
            LoginMethod::Password {
                mechanism,
                user,
                password,
            } => {
                let (user, password) = (text("username", user)?, text("password", password)?);
                BoundCredentials::Static(with_password(*mechanism, user, password))
            }
            LoginMethod::Token(token) => BoundCredentials::Static(Credentials::OAuthBearer {
                token: text("token", token)?,
                extensions,
            }),
            LoginMethod::ClientCredentials {
                url,
                client,
                secret,
                scope,
                scopes,
            } => {
                let scopes = optional("scopes", scopes.as_ref())?;
                let request = TokenRequest {
                    url: text("tokenUrl", url)?,
                    client: text("clientId", client)?,
                    secret: text("clientSecret", secret)?,
                    scope: optional("scope", scope.as_ref())?
                        .or(scopes.as_deref().map(scope_parameter)),
                };
                BoundCredentials::ClientCredentials(self.tokens.source(request), extensions)
            }
            LoginMethod::AwsMskIam {
                access_key,
                secret_key,
                session_token,
                region,
            } => BoundCredentials::AwsMskIam(AwsCredentials {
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
) -> Result<CredentialTemplate, ApiRejection> {
    CredentialTemplate::compile(text, scope).map_err(|message| ApiRejection {
        path: format!("{path}.{field}"),
        message,
    })
}

fn compile_extensions(
    sasl: &KafkaSasl,
    path: &str,
    scope: &dyn Scope,
) -> Result<Vec<(String, CredentialTemplate)>, ApiRejection> {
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
