//! A route and its rules.

use std::borrow::Cow;

use serde_json::Value;

use super::{
    backend::{Upstream, route_upstream},
    declare::manifest_structs,
    filters::{Filters, RouteCors, route_cors, route_filters},
    matches::{Match, PathMatch, route_match},
    ports::LISTENERS_MAX,
    read,
    validate::{ITEMS_MAX, Location, Validate, check_resource_name},
};
use crate::{
    Violation, limits,
    schema::{
        Shape::{self, Integer, List, Text},
        TEXTS, integer,
    },
};

/// The most attempts after the first.
pub const RETRY_ATTEMPTS_MAX: u32 = 10;
const BACKENDS_MAX: usize = 16;
/// Of all rules together, because routes are compared match by match. The Gateway API allows 128.
const MATCHES_MAX: usize = 256;
const STATUSES_MAX: usize = 200;
/// Up to 400,000 hours, which covers every duration of the Gateway API.
const MILLISECONDS: Shape = Integer(0, 400_000 * 3_600_000);
/// The highest integer that every JSON parser reads exactly.
const TIME_MS_MAX: i64 = (1 << 53) - 1;

manifest_structs! {
    /// Rules for the requests of some listeners.
    pub struct Route => gateway_route {
        /// The sharding tag of the edges, as a DNS label. The route's name begins with this tag and a dot.
        pub tag: String => tag: Text.required(),
        /// The owner of the route, as a DNS label. An API gives its consent to namespaces.
        pub namespace: String => namespace: Text.required(),
        /// The listeners to which the route attaches, at most 1,024.
        pub parents: Vec<Parent> => parents: List(&route_parent::SHAPE).required(),
        /// Decides between routes that match a request equally well. The lower rank wins.
        pub rank: Rank => rank: route_rank::SHAPE,
        /// Up to 64 rules, with 256 matches in all.
        pub rules: Vec<Rule> => rules: List(&route_rule::SHAPE),
    }

    /// A listener to which a route attaches.
    pub struct Parent => route_parent {
        /// The name of a gateway with the same tag.
        pub gateway: String => gateway: Text.required(),
        /// The name of one of its listeners.
        pub listener: String => listener: Text.required(),
        /// Host names or wildcards. By default the route serves all hosts of the listener.
        pub hosts: Vec<String> => hosts: TEXTS,
    }

    /// Decides between routes that match equally well: the lower one wins, and then the lower ID.
    #[derive(PartialOrd, Ord)]
    pub struct Rank => route_rank {
        /// The time of creation in Unix milliseconds, which is compared first.
        pub created_ms: u64 => createdMs: integer(0..=TIME_MS_MAX, 0),
        /// A text that is compared next, such as `NAMESPACE/NAME`.
        pub name: String => name: Text,
    }

    /// What happens to the requests that it matches.
    pub struct Rule => route_rule {
        /// The name in analytics and logs. By default it is the rule's index.
        pub name: Option<String> => name: Text,
        /// A request must satisfy one of these. By default all requests match.
        pub matches: Vec<Match> => matches: List(&route_match::SHAPE),
        /// The ID or name of the API whose plans and flows run. Without that API's consent the rule responds 500.
        pub api: Option<String> => api: Text,
        /// Makes the rule respond 500, for this reason.
        pub invalid: Option<String> => invalid: Text,
        /// Changes to requests and responses.
        pub filters: Filters => filters: route_filters::SHAPE,
        /// Which websites can call the rule from a browser.
        pub cors: Option<RouteCors> => cors: route_cors::SHAPE,
        /// How long a request can take.
        pub timeouts: Timeouts => timeouts: route_timeouts::SHAPE,
        /// Repeats failed calls of a backend.
        pub retry: Option<Retry> => retry: route_retry::SHAPE,
        /// Up to 16 backends. Without a backend or a redirect the rule responds 500.
        pub backends: Vec<RouteBackend> => backends: List(&route_backend::SHAPE),
    }

    /// The time limits of a rule.
    pub struct Timeouts => route_timeouts {
        /// Milliseconds for the whole request, or 0 for no limit. By default the edge's limit applies.
        pub request_ms: Option<u64> => requestMs: MILLISECONDS,
        /// The same for each call of a backend.
        pub backend_request_ms: Option<u64> => backendRequestMs: MILLISECONDS,
    }

    /// When a call is repeated.
    pub struct Retry => route_retry {
        /// The attempts after the first.
        pub attempts: Option<u32> => attempts: integer(0..=RETRY_ATTEMPTS_MAX as i64, 1),
        /// The statuses, from 400 to 599, that count as failures.
        pub statuses: Vec<u16> => statuses: List(&Integer(400, 599)),
        /// Milliseconds between two attempts.
        pub backoff_ms: Option<u64> => backoffMs: MILLISECONDS,
    }

    /// One share of a rule's requests.
    pub struct RouteBackend => route_backend {
        /// Where the requests go.
        pub upstream: Upstream => upstream: route_upstream::SHAPE.required(),
        /// The share of the requests, relative to the other backends.
        pub weight: Option<u32> => weight: integer(0..=1_000_000, 1),
        /// Changes for this backend, which follow those of the rule.
        pub filters: Filters => filters: route_filters::SHAPE,
    }
}

impl Parent {
    /// Returns its hosts, or only `None`, which is any host.
    pub fn host_patterns(&self) -> impl Iterator<Item = Option<&str>> {
        let hosts = self.hosts.iter().map(|host| Some(host.as_str()));
        hosts.chain(self.hosts.is_empty().then_some(None))
    }
}

impl Route {
    /// Returns its order among routes with equal matches; the lowest wins. A route that only inherits its listener's host is last.
    #[must_use]
    pub fn tie_break(&self) -> (bool, &Rank) {
        let inherits_hosts = self.parents.iter().all(|parent| parent.hosts.is_empty());
        (inherits_hosts, &self.rank)
    }

    /// Reads and validates a `spec` or a canonical document. Hosts become lower case, and methods upper case.
    ///
    /// # Errors
    /// Lists the violations.
    pub fn read(document: &Value) -> Result<Self, Vec<Violation>> {
        read::document(document, gateway_route::SHAPE)
    }

    /// Returns what makes it invalid.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        read::violations(self, gateway_route::SHAPE)
    }

    /// Returns the `api` of each rule that has one, with repetitions.
    pub fn apis(&self) -> impl Iterator<Item = &str> {
        self.rules.iter().filter_map(|rule| rule.api.as_deref())
    }
}

impl Rule {
    /// Returns what makes it invalid, with paths relative to the rule.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        read::violations(self, route_rule::SHAPE)
    }

    /// Returns its matches, or the one for all requests if it has none.
    #[must_use]
    pub fn effective_matches(&self) -> Cow<'_, [Match]> {
        if self.matches.is_empty() {
            Cow::Owned(vec![Match::default()])
        } else {
            Cow::Borrowed(self.matches.as_slice())
        }
    }
}

impl Validate for Route {
    fn validate(&self, at: &Location<'_>) {
        at.field("tag").dns_label(&self.tag);
        at.field("namespace").dns_label(&self.namespace);
        at.field("rank.name")
            .at_most(self.rank.name.len(), limits::NAME, "bytes");
        for (at, parent) in at.list("parents", &self.parents, LISTENERS_MAX) {
            if let Err(violation) = check_resource_name(&self.tag, &parent.gateway) {
                at.field("gateway")
                    .fail(violation.value, &violation.expected);
            }
            at.field("listener")
                .line(&parent.listener, limits::SHORT_TEXT);
            for (at, host) in at.list("hosts", &parent.hosts, ITEMS_MAX) {
                at.host_pattern(host);
            }
        }
        let matches: usize = self.rules.iter().map(|rule| rule.matches.len()).sum();
        if at.field("rules").at_most(matches, MATCHES_MAX, "matches") {
            at.each("rules", &self.rules, ITEMS_MAX);
        }
    }
}

impl Validate for Rule {
    fn validate(&self, at: &Location<'_>) {
        for (field, text) in [("name", &self.name), ("api", &self.api)] {
            if let Some(text) = text {
                at.field(field).line(text, limits::NAME);
            }
        }
        at.each("matches", &self.matches, ITEMS_MAX);
        let has_prefix = self
            .matches
            .iter()
            .all(|one| matches!(one.path, PathMatch::Prefix(_)));
        self.filters.validate(&at.field("filters"), has_prefix);
        if self.filters.redirect.is_some() && !self.backends.is_empty() {
            at.field("backends")
                .fail("", "no backend in a rule that redirects");
        }
        if let Some(cors) = &self.cors {
            cors.validate(&at.field("cors"));
        }
        if let Some(retry) = &self.retry {
            at.field("retry.statuses")
                .at_most(retry.statuses.len(), STATUSES_MAX, "items");
        }
        for (at, backend) in at.list("backends", &self.backends, BACKENDS_MAX) {
            backend.upstream.validate(&at.field("upstream"));
            backend.filters.validate(&at.field("filters"), has_prefix);
        }
    }
}
