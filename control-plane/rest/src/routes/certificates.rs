//! Actions on the certificates that the cluster orders by ACME.

use http::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_proto::admin::v1::{self as proto, RenewCertificateRequest, RevokeCertificateRequest};
use tidegate_wire::problem::Problem;

use super::Operations;
use crate::{
    caller::Caller,
    input::{Input, Nothing, Presence, RequestPart},
    operation::Operation,
    response::NoContent,
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "renewCertificate",
            (Method::POST, "/certificates/{certificateId}/_renew"),
            "Starts an order with a new key",
            renew,
        )?,
        Operation::new(
            "revokeCertificate",
            (Method::POST, "/certificates/{certificateId}/_revoke"),
            "Revokes the current certificate, and starts an order with a new key",
            revoke,
        )?,
    ])
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfCertificate {
    /// ID or name of the certificate.
    certificate_id: String,
}

impl RequestPart for OfCertificate {}

#[derive(Debug, Deserialize, JsonSchema)]
struct Revocation {
    /// What the authority is told.
    reason: Option<RevocationReason>,
}

impl RequestPart for Revocation {
    const PRESENCE: Presence = Presence::Optional;
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum RevocationReason {
    KeyCompromise,
    AffiliationChanged,
    Superseded,
    CessationOfOperation,
}

async fn renew(
    caller: Caller,
    input: Input<OfCertificate, Nothing, Nothing>,
) -> Result<NoContent, Problem> {
    let request = RenewCertificateRequest {
        environment: caller.environment.clone(),
        certificate: input.path.certificate_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.certificates().renew_certificate(request).await?;
    Ok(NoContent)
}

async fn revoke(
    caller: Caller,
    input: Input<OfCertificate, Nothing, Revocation>,
) -> Result<NoContent, Problem> {
    let reason = match input.body.reason {
        None => proto::RevocationReason::Unspecified,
        Some(RevocationReason::KeyCompromise) => proto::RevocationReason::KeyCompromise,
        Some(RevocationReason::AffiliationChanged) => proto::RevocationReason::AffiliationChanged,
        Some(RevocationReason::Superseded) => proto::RevocationReason::Superseded,
        Some(RevocationReason::CessationOfOperation) => {
            proto::RevocationReason::CessationOfOperation
        }
    };
    let request = RevokeCertificateRequest {
        environment: caller.environment.clone(),
        certificate: input.path.certificate_id,
        reason: reason.into(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.certificates().revoke_certificate(request).await?;
    Ok(NoContent)
}
