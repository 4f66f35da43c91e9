//! The query after a service has set and removed parameters.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use tidegate_policy::Query;

/// Envoy expects encoded parameters from a service, so only what would end a parameter or break the URL is encoded.
const DELIMITERS: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'&')
    .add(b';')
    .add(b'<')
    .add(b'=')
    .add(b'>');

/// Drops the client's parameters with these names in every spelling, and appends `set`.
///
/// The service has seen `a=1;b=2` as one parameter, so all of it goes if it has such a name.
pub(super) fn changed(query: &Query, set: &[(String, String)], removed: &[String]) -> Query {
    let is_named = |pair: &str| {
        let mut alone = Query::new(Some(pair));
        let count = alone.parameters().len();
        for name in set.iter().map(|(name, _)| name).chain(removed) {
            alone.remove_received(name);
        }
        alone.parameters().len() < count
    };
    let text = query.to_text();
    // Without semicolons the query can change in place, which keeps the client's parameters apart from the others.
    if !text.as_deref().unwrap_or_default().contains(';') {
        let mut query = query.clone();
        for name in set.iter().map(|(name, _)| name).chain(removed) {
            query.remove(name);
            query.remove_received(name);
        }
        for (name, value) in set {
            let [name, value] =
                [name, value].map(|text| utf8_percent_encode(text, DELIMITERS).to_string());
            query.append(name.into(), Some(value.into()));
        }
        return query;
    }
    let pairs = text.as_deref().unwrap_or_default().split('&');
    let kept = pairs.filter(|pair| !pair.is_empty() && !is_named(pair));
    let added = set.iter().map(|(name, value)| {
        let [name, value] = [name, value].map(|text| utf8_percent_encode(text, DELIMITERS));
        format!("{name}={value}")
    });
    let text = kept
        .map(str::to_owned)
        .chain(added)
        .collect::<Vec<_>>()
        .join("&");
    Query::new(Some(text.as_str()).filter(|text| !text.is_empty()))
}
