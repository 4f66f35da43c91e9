//! Requests to the token and UserInfo endpoints.
//!
//! Errors quote no response body or parser message, since these can contain the code or a token.

use openidconnect::{
    AccessToken, AuthType, AuthorizationCode, ClientId, ClientSecret, EndpointMaybeSet,
    EndpointNotSet, EndpointSet, PkceCodeVerifier, RedirectUrl, RequestTokenError,
    SubjectIdentifier, UserInfoClaims, UserInfoError,
    core::{
        CoreClient, CoreClientAuthMethod, CoreErrorResponseType, CoreGenderClaim,
        CoreProviderMetadata, CoreRequestTokenError, CoreTokenResponse,
    },
};
use serde_json::{Map, Value};

use crate::{
    claims::{OtherClaims, to_map},
    error::{OidcError, with_sources},
    http_client::{HttpClient, HttpError},
    settings::Settings,
};

pub(crate) type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

pub(crate) fn client(
    settings: &Settings,
    metadata: &CoreProviderMetadata,
    redirect_uri: RedirectUrl,
) -> Client {
    let id = ClientId::new(settings.client_id.clone());
    let secret = settings.client_secret.clone().map(ClientSecret::new);
    let auth_type = match metadata.token_endpoint_auth_methods_supported() {
        Some(methods) if !methods.contains(&CoreClientAuthMethod::ClientSecretBasic) => {
            AuthType::RequestBody
        }
        _ => AuthType::BasicAuth,
    };
    CoreClient::from_provider_metadata(metadata.clone(), id, secret)
        .set_auth_type(auth_type)
        .set_redirect_uri(redirect_uri)
}

pub(crate) async fn tokens(
    client: &Client,
    http: &HttpClient,
    code: AuthorizationCode,
    verifier: PkceCodeVerifier,
) -> Result<CoreTokenResponse, OidcError> {
    let request = client
        .exchange_code(code)
        .map_err(|error| OidcError::Unavailable(format!("token endpoint: {error}")))?;
    let response = request.set_pkce_verifier(verifier).request_async(http);
    response.await.map_err(token_error)
}

fn token_error(error: CoreRequestTokenError<HttpError>) -> OidcError {
    let reason = match error {
        RequestTokenError::ServerResponse(response) => {
            let code = match response.error() {
                CoreErrorResponseType::Extension(_) => "a non-standard error",
                standard => standard.as_ref(),
            };
            return OidcError::Rejected(format!("the token endpoint responded with {code}"));
        }
        RequestTokenError::Request(error) => with_sources(&error),
        RequestTokenError::Parse(error, _) => format!("invalid response at `{}`", error.path()),
        RequestTokenError::Other(reason) => reason,
    };
    OidcError::Unavailable(format!("token endpoint: {reason}"))
}

/// Returns the UserInfo claims of `subject`, which are empty if the provider has no such endpoint.
pub(crate) async fn user_info(
    client: &Client,
    http: &HttpClient,
    access_token: &AccessToken,
    subject: &str,
) -> Result<Map<String, Value>, OidcError> {
    let subject = SubjectIdentifier::new(subject.to_owned());
    let Ok(request) = client.user_info(access_token.clone(), Some(subject)) else {
        return Ok(Map::new());
    };
    let claims: UserInfoClaims<OtherClaims, CoreGenderClaim> =
        request.request_async(http).await.map_err(user_info_error)?;
    Ok(to_map(&claims))
}

fn user_info_error(error: UserInfoError<HttpError>) -> OidcError {
    let reason = match error {
        UserInfoError::ClaimsVerification(error) => {
            return OidcError::Rejected(format!("UserInfo: {}", with_sources(&error)));
        }
        UserInfoError::Response(status, ..) if status.is_client_error() => {
            return OidcError::Rejected(format!("the UserInfo endpoint responded with {status}"));
        }
        UserInfoError::Request(error) => with_sources(&error),
        _ => "invalid response".to_owned(),
    };
    OidcError::Unavailable(format!("UserInfo endpoint: {reason}"))
}
