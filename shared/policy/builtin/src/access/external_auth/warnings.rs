//! Finds the settings of a step that protect less than they seem to.

use http::HeaderName;
use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{Placement, StepReport};

use super::{
    config::{AuthProtocol, ExternalAuthConfig},
    header_names::{header_names, is_listed, prefix},
};

const ADDRESS_HEADERS: [&str; 5] = [
    "forwarded",
    "x-envoy-external-address",
    "x-forwarded-for",
    "x-original-forwarded-for",
    "x-real-ip",
];

pub(super) fn check(config: &ExternalAuthConfig, _: &Placement<'_>, report: &mut StepReport) {
    report.sends_client_address = sends_client_address(config);
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    for (list, entry) in config.listed_headers() {
        if prefix(entry).is_none() && !entry.chars().all(is_plain) {
            let message = format!("{entry:?} is taken as the name of one header, not as a pattern");
            let notice = Notice::new(
                NoticeCode::NotEnforced,
                format!("configuration.{list}"),
                message,
            );
            report
                .notices
                .push(notice.with_remedy("List each name, or a prefix such as X-Auth-*."));
        }
    }
}

fn sends_client_address(config: &ExternalAuthConfig) -> bool {
    match config.protocol.unwrap_or_default() {
        AuthProtocol::ForwardAuth => false,
        AuthProtocol::Grpc => true,
        AuthProtocol::Http => {
            let sent = header_names(config.http.allowed_headers.clone(), "").unwrap_or_default();
            ADDRESS_HEADERS
                .iter()
                .any(|name| is_listed(&sent, &HeaderName::from_static(name)))
        }
    }
}
