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
    CoreClient::from_provider_metadata(metadata.clone(), id, secret).set_redirect_uri(redirect_uri)
}

/// Exchanges a code. A rejected client sends its secret in the other way, because a provider that offers both may allow each
/// client only one.
pub(crate) async fn tokens(
    client: &Client,
    metadata: &CoreProviderMetadata,
    http: &HttpClient,
    code: AuthorizationCode,
    verifier: PkceCodeVerifier,
) -> Result<CoreTokenResponse, OidcError> {
    let mut methods = [AuthType::BasicAuth, AuthType::RequestBody];
    let offered = metadata.token_endpoint_auth_methods_supported();
    if offered.is_some_and(|offered| !offered.contains(&CoreClientAuthMethod::ClientSecretBasic)) {
        methods.reverse();
    }
    let [first, second] = methods.map(|method| client.clone().set_auth_type(method));
    let mut result = request_tokens(&first, http, &code, &verifier).await;
    if matches!(&result, Err(RequestTokenError::ServerResponse(response)) if rejects_client(response.error()))
    {
        result = request_tokens(&second, http, &code, &verifier)
            .await
            .or(result);
    }
    result.map_err(token_error)
}

/// Providers report missing credentials with many codes, but a bad authorisation code with one.
fn rejects_client(error: &CoreErrorResponseType) -> bool {
    *error != CoreErrorResponseType::InvalidGrant
}

async fn request_tokens(
    client: &Client,
    http: &HttpClient,
    code: &AuthorizationCode,
    verifier: &PkceCodeVerifier,
) -> Result<CoreTokenResponse, CoreRequestTokenError<HttpError>> {
    let request = client
        .exchange_code(code.clone())
        .map_err(|error| CoreRequestTokenError::<HttpError>::Other(error.to_string()))?;
    let verifier = PkceCodeVerifier::new(verifier.secret().clone());
    request
        .set_pkce_verifier(verifier)
        .request_async(http)
        .await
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
