//! Verification of the ID token.

use openidconnect::{
    AccessToken, AccessTokenHash, ClaimsVerificationError, ClientId, IdToken,
    JwsSigningAlgorithm as _, Nonce, OAuth2TokenResponse as _, TokenResponse as _,
    core::{
        CoreGenderClaim, CoreIdTokenVerifier, CoreJweContentEncryptionAlgorithm,
        CoreJwsSigningAlgorithm, CoreProviderMetadata, CoreTokenResponse,
    },
};

use crate::{
    Settings,
    claims::{Claims, OtherClaims, to_map},
};

/// Unlike `CoreIdToken`, this keeps all claims.
type FullIdToken = IdToken<
    OtherClaims,
    CoreGenderClaim,
    CoreJweContentEncryptionAlgorithm,
    CoreJwsSigningAlgorithm,
>;

/// Verifies the signature, issuer, audience, expiry, nonce and access token hash.
pub(crate) fn verify(
    tokens: &CoreTokenResponse,
    metadata: &CoreProviderMetadata,
    settings: &Settings,
    nonce: &Nonce,
) -> Result<Claims, ClaimsVerificationError> {
    let token: FullIdToken = tokens
        .id_token()
        .and_then(|token| token.to_string().parse().ok())
        .ok_or_else(|| invalid("missing from the token response"))?;
    let advertised = metadata.id_token_signing_alg_values_supported().iter();
    let algorithms = advertised.filter(|&algorithm| {
        *algorithm != CoreJwsSigningAlgorithm::None && !algorithm.uses_shared_secret()
    });
    let (issuer, keys) = (metadata.issuer().clone(), metadata.jwks().clone());
    let verifier = CoreIdTokenVerifier::new_public_client(
        ClientId::new(settings.client_id.clone()),
        issuer,
        keys,
    )
    .set_other_audience_verifier_fn(|audience| settings.other_audiences.contains(audience))
    .set_allowed_algs(algorithms.cloned());
    let claims = token.claims(&verifier, nonce)?;
    if let Some(expected) = claims.access_token_hash()
        && hash(tokens.access_token(), &token, &verifier).as_ref() != Some(expected)
    {
        return Err(invalid("at_hash does not match the access token"));
    }
    // OpenID Connect Core 3.1.3.7: with several audiences, `azp` names the client that the token was issued to.
    let party = claims.authorized_party().map(|party| party.as_str());
    if claims.audiences().len() > 1 && party != Some(&settings.client_id) {
        return Err(invalid(
            "it has several audiences, and azp is not this client",
        ));
    }
    if claims.subject().is_empty() {
        return Err(invalid("the subject is empty"));
    }
    Ok(Claims {
        issuer: claims.issuer().to_string(),
        subject: claims.subject().to_string(),
        all: to_map(claims),
    })
}

fn hash(
    access_token: &AccessToken,
    id_token: &FullIdToken,
    verifier: &CoreIdTokenVerifier<'_>,
) -> Option<AccessTokenHash> {
    let key = id_token.signing_key(verifier).ok()?;
    AccessTokenHash::from_token(access_token, id_token.signing_alg().ok()?, key).ok()
}

fn invalid(reason: &str) -> ClaimsVerificationError {
    ClaimsVerificationError::Other(reason.to_owned())
}
