//! The endpoint groups of an API, and the choice of where a request goes.

use std::{borrow::Cow, collections::HashMap, fmt::Debug, sync::Arc};

use ahash::RandomState;
use http::Uri;
use percent_encoding::{AsciiSet, utf8_percent_encode};
use rand::RngCore;
use tidegate_edge_core::endpoint::{BalancedEndpoint as _, CompiledGroup};
use tidegate_edge_transport::upstream::{TargetPath, UpstreamTarget, retarget};
use tidegate_net::AddressRule;

use super::{blueprint::HttpEndpointFactory, compiled::CompiledEndpoint};

/// The target of a name; endpoints take precedence over groups.
#[derive(Debug)]
pub(super) enum Named {
    Endpoint(Arc<CompiledEndpoint>),
    Group(usize),
}

/// All endpoints of an API. The first group is the default.
#[derive(Debug, Default)]
pub struct Endpoints {
    pub(super) groups: Box<[CompiledGroup<HttpEndpointFactory>]>,
    pub(super) names: HashMap<Box<str>, Named, RandomState>,
    pub(super) needs_exchange: bool,
}

/// The endpoint selected for a request. Static endpoints are borrowed from the configuration, to
/// avoid contention on a shared reference count.
pub type SelectedEndpoint<'e> = Cow<'e, Arc<CompiledEndpoint>>;

/// Where one request goes.
#[derive(Debug)]
pub struct Destination<'e> {
    /// The endpoint whose settings apply.
    pub endpoint: SelectedEndpoint<'e>,
    /// Target and base path instead of the endpoint's own.
    pub target_override: Option<(Arc<UpstreamTarget>, TargetPath)>,
    /// Path and query instead of the request's path; the request's query is kept.
    pub path: Option<(String, Option<String>)>,
}

impl Destination<'_> {
    /// Returns the target whose connections carry the request.
    #[must_use]
    pub fn target(&self) -> &Arc<UpstreamTarget> {
        match &self.target_override {
            Some((target, _)) => target,
            None => &self.endpoint.target,
        }
    }
}

impl Endpoints {
    /// The groups in the order of the definition.
    #[must_use]
    pub fn groups(&self) -> &[CompiledGroup<HttpEndpointFactory>] {
        &self.groups
    }

    /// Whether any endpoint needs a full exchange: to follow redirects, or to forward the client's
    /// `Host`.
    #[must_use]
    pub fn needs_exchange(&self) -> bool {
        self.needs_exchange
    }

    /// The default group's next endpoint.
    pub fn next(&self, random: &mut impl RngCore) -> Option<SelectedEndpoint<'_>> {
        self.groups.first()?.next(random)
    }

    /// Returns the static endpoint called `name`.
    pub(super) fn static_endpoint(&self, name: &str) -> Option<&CompiledEndpoint> {
        match self.names.get(name)? {
            Named::Endpoint(endpoint) => Some(endpoint),
            Named::Group(_) => None,
        }
    }

    /// The group called `name`.
    pub(crate) fn group(&self, name: &str) -> Option<&CompiledGroup<HttpEndpointFactory>> {
        self.groups.iter().find(|group| group.name() == name)
    }

    /// Returns the discovered endpoint called `name`.
    fn discovered(&self, name: &str) -> Option<Arc<CompiledEndpoint>> {
        let mut groups = self.groups.iter().filter_map(CompiledGroup::discovery);
        groups.find_map(|discovery| discovery.active().find(name).cloned())
    }

    /// Where the attribute `request.endpoint` sends a request; `None` if there is no such endpoint.
    ///
    /// An absolute URL goes there through the default endpoint's settings, if its addresses are among `allowed`;
    /// `name:/path` to the endpoint or group of that name; anything else is a path on the default endpoint. Nothing of the
    /// request's own path follows.
    pub fn route(
        &self,
        text: &str,
        random: &mut impl RngCore,
        allowed: AddressRule,
    ) -> Option<Destination<'_>> {
        if let Some((scheme, _)) = text.split_once("://")
            && matches!(scheme, "http" | "https" | "ws" | "wss" | "grpc" | "grpcs")
        {
            let endpoint = self.next(random)?;
            let uri: Uri = encoded(text).parse().ok()?;
            let target = retarget(&endpoint.target, &uri, allowed)?;
            let path = TargetPath::new(uri.path(), uri.query());
            return Some(Destination {
                endpoint,
                target_override: Some((target, path)),
                path: Some((String::new(), None)),
            });
        }
        if let Some((name, path)) = text.split_once(':')
            && !name.contains('/')
        {
            let endpoint = match self.names.get(name) {
                Some(Named::Group(group)) => self.groups.get(*group)?.next(random)?,
                // An explicitly named endpoint has no fallback.
                Some(Named::Endpoint(endpoint)) => available(Cow::Borrowed(endpoint))?,
                None => available(Cow::Owned(self.discovered(name)?))?,
            };
            return Some(Destination {
                endpoint,
                target_override: None,
                path: Some(split_path(path)),
            });
        }
        let endpoint = self.next(random)?;
        Some(Destination {
            endpoint,
            target_override: None,
            path: Some(split_path(text)),
        })
    }
}

fn available(endpoint: SelectedEndpoint<'_>) -> Option<SelectedEndpoint<'_>> {
    Some(endpoint).filter(|endpoint| endpoint.is_available())
}

/// Percent-encodes spaces and other characters that are invalid in a URL, which decoded path
/// parameters may bring into a route.
fn encoded(text: &str) -> Cow<'_, str> {
    const INVALID: &AsciiSet = &AsciiSet::EMPTY.add(b' ').add(b'"').add(b'<').add(b'>');
    utf8_percent_encode(text, INVALID).into()
}

/// A routed path with its query.
fn split_path(text: &str) -> (String, Option<String>) {
    let text = encoded(text);
    match text.split_once('?') {
        Some((path, query)) => (path.to_owned(), Some(query.to_owned())),
        None => (text.into_owned(), None),
    }
}
