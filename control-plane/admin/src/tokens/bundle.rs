//! The join bundle: all that an edge or a node needs beside its token.

use tidegate_consensus::Consensus;
use tidegate_control_auth::{Role, tls::Tls};
use tidegate_identity::{JoinBundle, PeerKind};
use tidegate_proto::admin::v1::CreateTokenRequest;
use tidegate_state::{StateReader, query};
use tidegate_view::{Keyset, SignedKeyset};

use crate::Fault;

/// Addresses in one bundle.
const CONTROL_MAX: usize = 32;

/// Makes the bundle of a new token; `None` for tokens of people and programs.
pub(super) fn make(
    request: &CreateTokenRequest,
    role: Role,
    secret: String,
    environment: &str,
    consensus: &Consensus,
    tls: &Tls,
) -> Result<Option<JoinBundle>, Fault> {
    let kind = match role {
        Role::Admin | Role::Viewer => return Ok(None),
        Role::Edge => PeerKind::Edge,
        Role::Node => PeerKind::Node,
    };
    let mut bundle = JoinBundle::new(kind, secret);
    let members = consensus.status().members.into_iter();
    bundle.control = match request.control.as_slice() {
        [] => members
            .map(|member| format!("https://{}", member.grpc_address))
            .collect(),
        given => given.to_vec(),
    };
    bundle.authorities = tls.current().authorities.clone();
    bundle.trust = pin(&consensus.state())?;
    if kind == PeerKind::Edge {
        environment.clone_into(&mut bundle.environment);
        request.region.clone_into(&mut bundle.region);
    }
    Ok(Some(bundle))
}

/// The pin of the first keyset: an edge follows the chain from there.
fn pin(state: &dyn StateReader) -> Result<String, Fault> {
    let malformed = |error: &dyn std::fmt::Display| Fault::Internal(error.to_string());
    let first = query::keyset(state, 1)?.ok_or_else(|| malformed(&"there is no keyset"))?;
    let signed = SignedKeyset::decode(&first.bytes).map_err(|error| malformed(&error))?;
    let keyset = Keyset::decode(&signed.keyset).map_err(|error| malformed(&error))?;
    Ok(keyset.pin().to_string())
}

pub(super) fn check_control(urls: &[String]) -> Result<(), Fault> {
    let fine = |url: &String| {
        let uri: Result<http::Uri, _> = url.parse();
        uri.is_ok_and(|uri| uri.scheme_str() == Some("https") && uri.port().is_some())
    };
    if urls.len() > CONTROL_MAX || !urls.iter().all(fine) {
        return Err(Fault::field("control", "at most 32 URLs https://host:port"));
    }
    Ok(())
}
