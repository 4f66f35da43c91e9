//! Single calls to Vault.
//!
//! `vaultrs` builds the requests, and this module sends them: the library's own client follows redirects, reads
//! responses of any size, and keeps their bodies in its errors.

use std::fmt;

use rustify::{
    Endpoint,
    enums::{RequestMethod, RequestType, ResponseType},
    errors::ClientError,
};
use vaultrs::api::EndpointMiddleware;
use zeroize::Zeroize as _;

use super::{
    response::{CallError, Response},
    server::Server,
};
use crate::provider::ReadError;

/// Connections to Vault, and the token to send on them.
#[derive(Clone)]
pub(super) struct Client {
    http: reqwest::Client,
    address: String,
    headers: EndpointMiddleware,
}

/// A call that `vaultrs` has no type for.
#[derive(Clone, Copy)]
pub(super) enum Call<'a> {
    Get(&'a str),
    Post(&'a str, &'a serde_json::Value),
}

impl Client {
    pub(super) fn new(http: reqwest::Client, server: &Server) -> Self {
        Self {
            http,
            address: server.address.to_string(),
            headers: EndpointMiddleware {
                token: String::new(),
                version: "v1".to_owned(),
                wrap: None,
                namespace: server.namespace.clone(),
            },
        }
    }

    pub(super) fn with_token(mut self, token: &str) -> Result<Self, ReadError> {
        // `vaultrs` panics on a token that is no header value.
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            let problem = "the token is not one word of ASCII characters";
            return Err(ReadError::Unavailable(problem.to_owned()));
        }
        token.clone_into(&mut self.headers.token);
        Ok(self)
    }

    pub(super) async fn send(&self, endpoint: impl Endpoint) -> Result<Response, CallError> {
        let request = endpoint.with_middleware(&self.headers);
        let request = request.request(&self.address).ok();
        let request = request.and_then(|request| reqwest::Request::try_from(request).ok());
        let invalid = || CallError::Unavailable("the path does not fit in a URL".to_owned());
        Response::receive(self.http.execute(request.ok_or_else(invalid)?).await?).await
    }

    /// Asks whether Vault accepts the token. Unlike `lookup-self`, this call needs no policy.
    pub(super) async fn is_token_valid(&self) -> Result<bool, CallError> {
        match self.send(Call::Get("sys/internal/ui/mounts")).await {
            Ok(_) | Err(CallError::TooLarge) => Ok(true),
            Err(CallError::Forbidden) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.headers.token.zeroize();
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Client").finish_non_exhaustive()
    }
}

impl Endpoint for Call<'_> {
    type Response = ();
    const REQUEST_BODY_TYPE: RequestType = RequestType::JSON;
    const RESPONSE_BODY_TYPE: ResponseType = ResponseType::JSON;

    fn path(&self) -> String {
        let (Self::Get(path) | Self::Post(path, _)) = self;
        (*path).to_owned()
    }

    fn method(&self) -> RequestMethod {
        match self {
            Self::Get(_) => RequestMethod::GET,
            Self::Post(..) => RequestMethod::POST,
        }
    }

    fn body(&self) -> Result<Option<Vec<u8>>, ClientError> {
        Ok(match self {
            Self::Get(_) => None,
            Self::Post(_, body) => Some(body.to_string().into_bytes()),
        })
    }
}
