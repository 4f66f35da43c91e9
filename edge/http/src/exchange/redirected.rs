//! Redirects that an endpoint answers with, followed in place of the client (`followRedirects`).

use std::sync::Arc;

use bytes::Bytes;
use http::{
    Method, Request, StatusCode, Uri, Version,
    header::UPGRADE,
    uri::{Authority, PathAndQuery, Scheme},
};
use tidegate_edge_core::outbound::redirect;
use tidegate_edge_transport::{
    body::Body,
    message::RequestParts,
    upstream::{UpstreamError, UpstreamReply, UpstreamTarget, retarget},
};
use tidegate_policy::RequestFacts;
use url::Url;

use super::Gateway;
use crate::{endpoint::CompiledEndpoint, forwarding::ForwardedField};

/// Most redirects of one request; then the client gets the last one. The reference's client has the same number.
const REDIRECTS_MAX: usize = 16;

/// A call without its body, kept for the one that a redirect may ask for.
pub(super) struct Sent {
    target: Arc<UpstreamTarget>,
    request: Request<Bytes>,
    /// Hosts that the client has named. Many servers make their redirects of them.
    named: Vec<String>,
}

impl Sent {
    /// Keeps a call, made for a client's request, if the endpoint's redirects are followed.
    pub(super) fn kept(
        endpoint: &CompiledEndpoint,
        target: &Arc<UpstreamTarget>,
        client: &RequestFacts,
        parts: &RequestParts,
    ) -> Option<Self> {
        if !endpoint.follows_redirects || parts.headers.find(&UPGRADE).is_some() {
            return None;
        }
        let mut request = Request::new(Bytes::new());
        *request.method_mut() = parts.method.clone();
        *request.uri_mut() = absolute(target, &parts.uri)?;
        *request.headers_mut() = parts.headers.clone().into_map();
        Some(Self {
            target: Arc::clone(target),
            named: named(client, &request),
            request,
        })
    }

    /// Follows `reply` as far as it leads. What cannot be followed is for the client.
    ///
    /// # Errors
    /// A place that was redirected to does not answer, or must not be called.
    pub(super) async fn follow(
        self,
        mut reply: UpstreamReply,
        gateway: &Gateway,
        endpoint: &CompiledEndpoint,
    ) -> Result<UpstreamReply, UpstreamError> {
        let Self {
            mut target,
            mut request,
            named,
        } = self;
        for _ in 0..REDIRECTS_MAX {
            let status = reply.response.status;
            if !status.is_redirection() || !is_followed(request.method(), status) {
                break;
            }
            let headers = &reply.response.headers;
            let Some(next) = redirect::following(request.clone(), status, headers) else {
                break;
            };
            request = next;
            if !is_at(&target, request.uri()) {
                // For the client, whose host leads to this edge. Else it could have the edge call whatever it names.
                if named.iter().any(|host| is_on(host, request.uri())) {
                    break;
                }
                // Like a policy's call it must not reach what the edge alone can.
                let allowed = gateway.context.settings.services.outbound.addresses;
                let Some(elsewhere) = retarget(&target, request.uri(), allowed) else {
                    break;
                };
                target = elsewhere;
                // What the definition sets for the endpoint is often a credential.
                for (name, _) in &endpoint.headers {
                    request.headers_mut().remove(name);
                }
            }
            let path = request.uri().path_and_query().cloned();
            let mut parts = RequestParts {
                method: request.method().clone(),
                uri: path.unwrap_or(PathAndQuery::from_static("/")).into(),
                version: Version::HTTP_11,
                headers: request.headers().clone().into(),
                ..RequestParts::default()
            };
            let sending = gateway.pools.send_parts(&target, &mut parts, Body::Empty);
            reply = sending.await?;
        }
        Ok(reply)
    }
}

/// The body of another method would have to be sent again, and may be gone.
fn is_followed(method: &Method, status: StatusCode) -> bool {
    status == StatusCode::SEE_OTHER || matches!(*method, Method::GET | Method::HEAD)
}

fn absolute(target: &UpstreamTarget, uri: &Uri) -> Option<Uri> {
    let scheme = if target.options().tls.is_some() {
        Scheme::HTTPS
    } else {
        Scheme::HTTP
    };
    let path = uri.path_and_query()?.clone();
    let uri = Uri::builder()
        .scheme(scheme)
        .authority(target.authority().as_bytes())
        .path_and_query(path);
    uri.build().ok()
}

/// The hosts in what a client and the proxies before it say of the way here, as URLs write them.
fn named(client: &RequestFacts, call: &Request<Bytes>) -> Vec<String> {
    let fields = [ForwardedField::Host, ForwardedField::Forwarded];
    let values = fields
        .iter()
        .flat_map(|field| call.headers().get_all(field.name()));
    let texts = values.filter_map(|value| value.to_str().ok());
    let texts = texts.chain(client.authority.as_ref().map(Authority::as_str));
    let words = texts.flat_map(|text| text.split([',', ';', '=', '"', ' ']));
    let hosts = words.filter_map(|word| {
        let url = Url::parse(&format!("http://{word}/")).ok()?;
        Some(url.host_str()?.trim_end_matches('.').to_owned())
    });
    hosts.collect()
}

fn is_on(host: &str, uri: &Uri) -> bool {
    uri.host()
        .is_some_and(|found| found.trim_end_matches('.') == host)
}

fn is_at(target: &UpstreamTarget, uri: &Uri) -> bool {
    let base = absolute(target, uri);
    base.is_some_and(|base| (base.scheme(), base.authority()) == (uri.scheme(), uri.authority()))
}
