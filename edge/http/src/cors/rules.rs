//! Compiles the CORS settings of an API or a route, and applies them to requests and responses.

use std::{collections::BTreeMap, sync::Arc};

use http::{
    HeaderMap, HeaderName, HeaderValue, Method, StatusCode,
    header::{
        ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS,
        ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS,
        ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD,
        ORIGIN, UPGRADE, VARY,
    },
};
use tidegate_edge_core::error_keys;
use tidegate_expression::Text;
use tidegate_model::{api::Cors as CorsRules, gateway::RouteCors};
use tidegate_policy::{Exchange, ExchangeRequest, Failure, Headers, PlanInfo, SubscriptionInfo};

use super::origins::Origins;

/// Matches every origin, method or header.
pub(super) const ANY: &str = "*";

/// Plan and application ID of a request that skips plan selection.
const ANONYMOUS_ID: Text = Text::constant("1");

const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");

const TRUE: HeaderValue = HeaderValue::from_static("true");
const ORIGIN_VARIES: HeaderValue = HeaderValue::from_static("Origin");

/// Compiled cross-origin rules.
#[derive(Debug)]
pub struct Cors {
    origins: Origins,
    methods: Box<[String]>,
    /// Lower case; empty allows every header.
    headers: Box<[String]>,
    allow_methods: Option<HeaderValue>,
    allow_headers: Option<HeaderValue>,
    expose_headers: Option<HeaderValue>,
    max_age: Option<HeaderValue>,
    allow_credentials: bool,
    run_policies: bool,
    /// Whether it follows the Kubernetes Gateway API.
    is_of_route: bool,
}

/// An invalid CORS rule.
#[derive(Debug, thiserror::Error)]
pub enum CorsError {
    /// An origin with pattern syntax is not a valid regular expression.
    #[error("expected an origin or a regular expression")]
    Origin(#[source] tidegate_pattern::PatternError),
    /// A header or method name has characters that no header field can carry.
    #[error("expected names of headers or methods")]
    Name,
}

/// Classification of a request for CORS.
#[derive(Debug)]
pub(crate) enum CorsRequest {
    /// A browser's preflight request.
    Preflight,
    /// Everything else, with its origin if that is allowed.
    Simple(Option<HeaderValue>),
}

impl CorsRequest {
    /// Checks an upgrade, to which browsers apply no CORS although they send cookies with it.
    ///
    /// # Errors
    /// Its origin is neither allowed nor the request's own host.
    pub(crate) fn check_upgrade(&self, request: &ExchangeRequest) -> Result<(), Box<Failure>> {
        if !matches!(self, Self::Simple(None)) || request.headers.find(&UPGRADE).is_none() {
            return Ok(());
        }
        let origin = request.headers.find(&ORIGIN).map(String::from_utf8_lossy);
        let Some(origin) = origin.filter(|origin| !is_own_origin(origin, request)) else {
            return Ok(());
        };
        let failure = Failure::new(StatusCode::FORBIDDEN)
            .with_message("The API's CORS settings do not allow this origin")
            .with_cause(format_args!("`allowOrigin` does not allow {origin:.200}"));
        Err(Box::new(failure))
    }
}

/// Returns whether `origin` has the host that the client named. The scheme is not compared, because a proxy may have ended TLS.
fn is_own_origin(origin: &str, request: &ExchangeRequest) -> bool {
    let Some((scheme, authority)) = origin.split_once("://") else {
        return false;
    };
    let default_port = if scheme == "https" { ":443" } else { ":80" };
    let is_own = |host: &str| {
        host.trim()
            .trim_suffix(default_port)
            .eq_ignore_ascii_case(authority)
    };
    // A page cannot set this header in an upgrade.
    let forwarded = request.headers.find_text(&FORWARDED_HOST);
    is_own(request.host())
        || forwarded
            .and_then(|hosts| hosts.split(',').next())
            .is_some_and(is_own)
}

impl Cors {
    /// Compiles the rules of a listener.
    ///
    /// # Errors
    /// Returns the first invalid rule's error, with its field path.
    pub fn compile(rules: &CorsRules) -> Result<Self, (String, CorsError)> {
        let lowered =
            |names: &[String]| names.iter().map(|name| name.to_ascii_lowercase()).collect();
        Ok(Self {
            origins: Origins::compile(&rules.allow_origin).map_err(|(index, error)| {
                let error = CorsError::Origin(error);
                (format!("allowOrigin[{index}]"), error)
            })?,
            methods: rules.allow_methods.clone().into(),
            headers: lowered(&rules.allow_headers),
            allow_methods: joined("allowMethods", &rules.allow_methods)?,
            allow_headers: joined("allowHeaders", &rules.allow_headers)?,
            expose_headers: joined("exposeHeaders", &rules.expose_headers)?,
            max_age: rules.max_age_seconds.map(HeaderValue::from),
            allow_credentials: rules.allow_credentials,
            run_policies: rules.run_policies,
            is_of_route: false,
        })
    }

    /// Compiles the rules of a route. An error has its field path.
    pub(crate) fn of_route(rules: &RouteCors) -> Result<Self, (String, CorsError)> {
        let list = |field: &str, names: &[String]| {
            if names.iter().any(|name| name == ANY) {
                Ok(Some(HeaderValue::from_static(ANY)))
            } else {
                joined(field, names)
            }
        };
        Ok(Self {
            origins: Origins::with_wildcards(&rules.allow_origins),
            methods: Box::default(),
            headers: Box::default(),
            allow_methods: list("allowMethods", &rules.allow_methods)?,
            allow_headers: list("allowHeaders", &rules.allow_headers)?,
            expose_headers: list("exposeHeaders", &rules.expose_headers)?,
            max_age: rules.max_age_seconds.map(HeaderValue::from),
            allow_credentials: rules.allow_credentials,
            run_policies: false,
            is_of_route: true,
        })
    }

    /// Whether an allowed preflight request runs through the API's flows.
    #[must_use]
    pub fn runs_policies(&self) -> bool {
        self.run_policies
    }

    /// Classifies a request. Call it before its headers are changed.
    pub(crate) fn classify(&self, method: &Method, headers: &Headers) -> CorsRequest {
        let origin = headers.find_value(&ORIGIN);
        if *method == Method::OPTIONS
            && origin.is_some()
            && headers.find(&ACCESS_CONTROL_REQUEST_METHOD).is_some()
        {
            return CorsRequest::Preflight;
        }
        CorsRequest::Simple(origin.filter(|origin| self.allows_origin(origin)))
    }

    /// Returns the response headers for a preflight request.
    ///
    /// # Errors
    /// The origin, the method or a header is not allowed.
    pub(crate) fn preflight(&self, request: &HeaderMap) -> Result<HeaderMap, Box<Failure>> {
        let origin = request
            .get(ORIGIN)
            .filter(|origin| self.allows_origin(origin));
        if self.is_of_route {
            return Ok(self.route_preflight(origin, request));
        }
        let origin = origin.ok_or_else(|| rejection("allowOrigin", &ORIGIN, request))?;
        if !self.allows_method(request) {
            return Err(rejection(
                "allowMethods",
                &ACCESS_CONTROL_REQUEST_METHOD,
                request,
            ));
        }
        if !self.allows_headers(request) {
            return Err(rejection(
                "allowHeaders",
                &ACCESS_CONTROL_REQUEST_HEADERS,
                request,
            ));
        }
        let mut response = HeaderMap::with_capacity(6);
        self.write_origin(&mut response, origin.clone());
        let fields = [
            (ACCESS_CONTROL_ALLOW_METHODS, &self.allow_methods),
            (ACCESS_CONTROL_ALLOW_HEADERS, &self.allow_headers),
            (ACCESS_CONTROL_MAX_AGE, &self.max_age),
        ];
        for (name, value) in fields {
            if let Some(value) = value {
                response.insert(name, value.clone());
            }
        }
        // To browsers, a `*` covers neither `Authorization` nor any header of a request with credentials.
        if self.headers.iter().any(|allowed| allowed == ANY) {
            let lines = request.get_all(ACCESS_CONTROL_REQUEST_HEADERS).iter();
            for line in lines.filter(|line| self.allow_credentials || names_authorization(line)) {
                response.append(ACCESS_CONTROL_ALLOW_HEADERS, line.clone());
            }
        }
        vary(&mut response);
        Ok(response)
    }

    /// States what an allowed `origin` may do, and leaves the comparison with its request to the browser.
    fn route_preflight(&self, origin: Option<&HeaderValue>, request: &HeaderMap) -> HeaderMap {
        let mut response = HeaderMap::new();
        self.apply(origin.cloned(), &mut response);
        if origin.is_none() {
            return response;
        }
        for (name, allowed, requested) in [
            (
                ACCESS_CONTROL_ALLOW_METHODS,
                &self.allow_methods,
                ACCESS_CONTROL_REQUEST_METHOD,
            ),
            (
                ACCESS_CONTROL_ALLOW_HEADERS,
                &self.allow_headers,
                ACCESS_CONTROL_REQUEST_HEADERS,
            ),
        ] {
            let Some(allowed) = allowed else { continue };
            // With credentials, browsers take a `*` literally.
            if allowed == ANY {
                for value in request.get_all(requested) {
                    response.append(&name, value.clone());
                }
            } else {
                response.insert(name, allowed.clone());
            }
        }
        if let Some(seconds) = &self.max_age {
            response.insert(ACCESS_CONTROL_MAX_AGE, seconds.clone());
        }
        response
    }

    /// Returns the exposed headers. With credentials, the `*` of a route becomes the names in `response`.
    fn exposed(&self, response: &HeaderMap) -> Option<HeaderValue> {
        let names = self.expose_headers.as_ref()?;
        if self.is_of_route && self.allow_credentials && names == ANY {
            let names: Vec<_> = response.keys().map(HeaderName::as_str).collect();
            return HeaderValue::try_from(names.join(", ")).ok();
        }
        Some(names.clone())
    }

    /// Sets the CORS headers of a non-preflight response, replacing the endpoint's.
    pub(crate) fn apply(&self, origin: Option<HeaderValue>, response: &mut HeaderMap) {
        for name in [
            ACCESS_CONTROL_ALLOW_ORIGIN,
            ACCESS_CONTROL_ALLOW_CREDENTIALS,
            ACCESS_CONTROL_EXPOSE_HEADERS,
        ] {
            response.remove(name);
        }
        if let Some(origin) = origin {
            self.write_origin(response, origin);
            if let Some(names) = self.exposed(response) {
                response.insert(ACCESS_CONTROL_EXPOSE_HEADERS, names);
            }
        }
        vary(response);
    }

    fn write_origin(&self, response: &mut HeaderMap, origin: HeaderValue) {
        response.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        if self.allow_credentials {
            response.insert(ACCESS_CONTROL_ALLOW_CREDENTIALS, TRUE);
        }
    }

    fn allows_origin(&self, origin: &HeaderValue) -> bool {
        origin
            .to_str()
            .is_ok_and(|origin| self.origins.allow(origin))
    }

    fn allows_method(&self, request: &HeaderMap) -> bool {
        let requested = request.get(ACCESS_CONTROL_REQUEST_METHOD);
        let Some(requested) = requested.and_then(|requested| requested.to_str().ok()) else {
            return false;
        };
        let requested = requested.trim();
        self.methods
            .iter()
            .any(|allowed| allowed == ANY || allowed == requested)
    }

    fn allows_headers(&self, request: &HeaderMap) -> bool {
        if self.headers.is_empty() || self.headers.iter().any(|allowed| allowed == ANY) {
            return true;
        }
        let lines = request.get_all(ACCESS_CONTROL_REQUEST_HEADERS);
        lines.iter().all(|line| {
            let Ok(line) = line.to_str() else {
                return false;
            };
            let names = line
                .split(',')
                .map(str::trim)
                .filter(|name| !name.is_empty());
            names.into_iter().all(|name| {
                let is_allowed = |allowed: &String| allowed.eq_ignore_ascii_case(name);
                self.headers.iter().any(is_allowed)
            })
        })
    }
}

/// Records that plan selection was skipped, because browsers send no credentials in a preflight.
/// The plan and application are `1`.
pub(crate) fn skip_security(exchange: &mut Exchange) {
    exchange.plan = Some(Arc::new(PlanInfo {
        id: ANONYMOUS_ID,
        name: ANONYMOUS_ID,
    }));
    exchange.subscription = Some(Arc::new(SubscriptionInfo {
        id: exchange.request.remote_address.to_string().into(),
        application: ANONYMOUS_ID,
        client_id: None,
        metadata: BTreeMap::new(),
    }));
}

/// The failure of a preflight request whose header `name` has a value that `field` does not allow.
fn rejection(field: &str, name: &HeaderName, request: &HeaderMap) -> Box<Failure> {
    let value = request.get(name).and_then(|value| value.to_str().ok());
    let failure = Failure::new(StatusCode::BAD_REQUEST).with_key(error_keys::CORS_PREFLIGHT_FAILED);
    Box::new(failure.with_cause(format_args!(
        "`{field}` does not allow {:.200}",
        value.unwrap_or_default()
    )))
}

fn names_authorization(line: &HeaderValue) -> bool {
    let mut names = line.to_str().unwrap_or_default().split(',');
    names.any(|name| name.trim().eq_ignore_ascii_case("authorization"))
}

/// Adds `Vary: Origin`, unless it is already covered.
fn vary(response: &mut HeaderMap) {
    let mut values = response.get_all(VARY).iter();
    let has_origin = values.any(|value| {
        value.to_str().is_ok_and(|value| {
            let mut names = value.split(',').map(str::trim);
            names.any(|name| name == ANY || name.eq_ignore_ascii_case("origin"))
        })
    });
    if !has_origin {
        response.append(VARY, ORIGIN_VARIES);
    }
}

fn joined(field: &str, names: &[String]) -> Result<Option<HeaderValue>, (String, CorsError)> {
    if names.is_empty() {
        return Ok(None);
    }
    let is_name = |name: &String| name == ANY || HeaderName::try_from(name.as_str()).is_ok();
    if let Some(index) = names.iter().position(|name| !is_name(name)) {
        return Err((format!("{field}[{index}]"), CorsError::Name));
    }
    let value = HeaderValue::try_from(names.join(", "));
    value
        .map(Some)
        .map_err(|_invalid| (field.to_owned(), CorsError::Name))
}
