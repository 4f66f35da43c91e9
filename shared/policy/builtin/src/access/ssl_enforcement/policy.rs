//! Compiles and runs the `ssl-enforcement` policy.

use bytes::Bytes;
use http::{HeaderName, StatusCode};
use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, ExchangeRequest, Failure, InlinePolicy, Outcome, Phase, PolicyKind, Principal,
    Protection,
};

use super::{
    config::{CertificateLocation, SslEnforcementConfig},
    name::{Name, NamePattern},
};
use crate::access::mtls::certificate_in_header;

/// Error key for a request without TLS.
pub const SSL_REQUIRED: &str = "SSL_ENFORCEMENT_SSL_REQUIRED";

/// Error key for a client without a certificate.
pub const AUTHENTICATION_REQUIRED: &str = "SSL_ENFORCEMENT_AUTHENTICATION_REQUIRED";

/// Error key for a client that is not listed.
pub const CLIENT_FORBIDDEN: &str = "SSL_ENFORCEMENT_CLIENT_FORBIDDEN";

const CERTIFICATE_HEADER: &str = "ssl-client-cert";

const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// The `ssl-enforcement` policy.
#[derive(Debug)]
pub struct SslEnforcement;

impl PolicyKind for SslEnforcement {
    const NAME: &'static str = "ssl-enforcement";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::Establishes,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Deployment(|config| {
            let is_ignored = config.requires_client_authentication.is_none()
                && !config.whitelist_client_certificates.is_empty();
            Vec::from_iter(is_ignored.then(|| {
                ConfigError::new(
                    "whitelistClientCertificates",
                    "a list that is not checked",
                    "`requiresClientAuthentication: true` beside it",
                )
            }))
        }),
        Check::Placement(|config, _, report| {
            if config.requires_client_authentication != Some(true) {
                report.caller = CallerUse::None;
            }
        }),
    ];
    type Config = SslEnforcementConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let certificate_header = match config.certificate_location {
            CertificateLocation::Session => None,
            CertificateLocation::Header => {
                let name = config.certificate_header_name.as_deref().map(str::trim);
                let name = name.filter(|name| !name.is_empty());
                let name = name.unwrap_or(CERTIFICATE_HEADER);
                Some(HeaderName::from_bytes(name.as_bytes()).map_err(|_error| {
                    let found = format!("{name:?}");
                    ConfigError::new("certificateHeaderName", found, "a header name")
                })?)
            }
        };
        let names = config.whitelist_client_certificates.iter().enumerate();
        let names = names.map(|(index, text)| {
            NamePattern::parse(text).map_err(|expected| {
                let path = format!("whitelistClientCertificates[{index}]");
                ConfigError::new(path, format!("{text:?}"), expected)
            })
        });
        let policy = Enforcement {
            requires_tls: config.requires_ssl != Some(false),
            trusts_proxy: config.use_x_forwarded_proto == Some(true),
            requires_certificate: config.requires_client_authentication == Some(true),
            certificate_header,
            names: names.collect::<Result<_, _>>()?,
        };
        Ok(Compiled::inline(policy, Requirements::NONE))
    }
}

#[derive(Debug)]
struct Enforcement {
    requires_tls: bool,
    trusts_proxy: bool,
    requires_certificate: bool,
    /// Where the certificate is, if not in the connection.
    certificate_header: Option<HeaderName>,
    /// Allowed subject names; all are allowed if empty.
    names: Box<[NamePattern]>,
}

impl Enforcement {
    fn is_secure(&self, request: &ExchangeRequest) -> bool {
        request.tls.is_some() || self.trusts_proxy && is_forwarded_secure(request)
    }

    fn certificate(&self, request: &ExchangeRequest) -> Option<Bytes> {
        match &self.certificate_header {
            Some(name) => certificate_in_header(request, name),
            None => request.tls.as_ref()?.client_certificates.first().cloned(),
        }
    }
}

impl InlinePolicy for Enforcement {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        let request = &exchange.request;
        if self.requires_tls && !self.is_secure(request) {
            return reject(
                StatusCode::FORBIDDEN,
                SSL_REQUIRED,
                "Access to the resource requires SSL certificate.",
            );
        }
        // A pinned certificate authenticates its subscriber, but its names are unverified and match no list.
        let is_subscriber = request.is_pinned_subscriber && self.certificate_header.is_none();
        if !self.requires_certificate || is_subscriber && self.names.is_empty() {
            return Outcome::Continue;
        }
        let der = self.certificate(request).unwrap_or_default();
        let Ok((_, certificate)) = x509_parser::parse_x509_certificate(&der) else {
            return reject(
                StatusCode::UNAUTHORIZED,
                AUTHENTICATION_REQUIRED,
                "Unauthorized",
            );
        };
        let subject = certificate.subject();
        let is_listed = self.names.is_empty()
            || Name::new(subject)
                .is_some_and(|name| self.names.iter().any(|pattern| pattern.matches(&name)));
        if is_listed {
            exchange.identify(Principal::Certificate(der.clone()));
            return Outcome::Continue;
        }
        let mut failure = Failure::new(StatusCode::FORBIDDEN)
            .with_key(CLIENT_FORBIDDEN)
            .with_message("You're not allowed to access this resource");
        failure
            .parameters
            .push(("name".into(), subject.to_string().into()));
        Outcome::fail(failure)
    }
}

/// Whether the front proxy reports that the client connected over HTTPS.
fn is_forwarded_secure(request: &ExchangeRequest) -> bool {
    let headers = &request.headers;
    let schemes = [
        headers.find_text(&FORWARDED_PROTO),
        headers.forwarded_parameter("proto"),
    ];
    let mut schemes = schemes.into_iter().flatten();
    schemes.any(|scheme| {
        scheme
            .trim()
            .trim_matches('"')
            .eq_ignore_ascii_case("https")
    })
}

fn reject(status: StatusCode, key: &'static str, message: &'static str) -> Outcome {
    Outcome::fail(Failure::new(status).with_key(key).with_message(message))
}
