//! Finds the CORS origins that no browser sends, and those that let every site use a visitor's credentials.

use tidegate_model::{Api, Violation, api::Listener};
use tidegate_pattern::Pattern;

use crate::wildcard_origins::{CREDENTIALS_NEED_NAMES, origin_pattern};

/// A pattern that matches one of these admits sites that anyone can own. A sandboxed frame of any site sends `null`.
const FOREIGN_ORIGINS: [&str; 4] = [
    "https://anyone.com",
    "http://anyone.com",
    "https://anyone.org",
    "null",
];

pub(crate) fn undeployable(api: &Api) -> Vec<Violation> {
    let mut blockers = Vec::new();
    for (index, listener) in api.listeners.iter().enumerate() {
        if let Listener::Http(http) = listener
            && let Some(cors) = &http.cors
        {
            for (position, origin) in cors.allow_origin.iter().enumerate() {
                if let Some(expected) = mistake(origin, cors.allow_credentials) {
                    let path = format!("listeners[{index}].cors.allowOrigin[{position}]");
                    blockers.push(Violation::new(path, format!("{origin:?}"), expected));
                }
            }
        }
    }
    blockers
}

/// Returns what is expected instead of an origin as a listener stores it.
fn mistake(origin: &str, has_credentials: bool) -> Option<String> {
    if origin == "*" || origin == "null" {
        return has_credentials.then(|| CREDENTIALS_NEED_NAMES.to_owned());
    }
    if origin.contains(['(', '[', '*']) {
        let pattern = Pattern::compile_whole(origin)
            .ok()
            .filter(|_| has_credentials)?;
        let is_open = FOREIGN_ORIGINS
            .iter()
            .any(|foreign| pattern.is_match(foreign).unwrap_or(false));
        return is_open.then(|| CREDENTIALS_NEED_NAMES.to_owned());
    }
    match origin_pattern(origin, has_credentials) {
        Ok(sent) => {
            (sent != origin).then(|| format!("{sent}, because browsers omit the default port"))
        }
        Err(_) => {
            Some("a scheme and a host without a path, such as https://shop.example.com".to_owned())
        }
    }
}
