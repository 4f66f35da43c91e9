//! Decides from the texts in a condition which other readings of a request apply to it.
//!
//! A reading does not apply if the condition names the spelling that was sent. Otherwise a negated test, such as
//! `!= '/health/'`, would deny the request that it exempts.

use std::collections::BTreeSet;

use http::HeaderName;

use super::{EntryReads, Template};

/// The texts with which a condition may compare the path, the host and the method.
#[derive(Debug, Default)]
pub(super) struct Literals {
    paths: Box<[Box<str>]>,
    /// Empty unless the condition reads the host.
    hosts: Box<[Box<str>]>,
    /// Whether it reads the method, and names `GET` but not `HEAD`.
    pub(super) takes_head_as_get: bool,
    /// Whether it reads query parameters, and does not ask for the second value of one.
    pub(super) takes_last_value: bool,
    /// The request headers that it may read. Empty if it asks for a second value.
    pub(super) headers: Box<[HeaderName]>,
    /// The same for query parameters.
    pub(super) parameters: Box<[String]>,
}

impl Literals {
    pub(super) fn of(template: &Template, source: &str) -> Self {
        let reads = |name: &str| {
            let mut variables = template.variables();
            variables.any(|read| read == ("request", Some(name)))
        };
        let others: Vec<&str> = quoted_texts(source)
            .filter(|(text, _)| !text.is_empty() && !text.contains('/'))
            .map(|(text, _)| text)
            .collect();
        let names = |name: &str| {
            let mut words = others.iter().flat_map(|text| text.split(ends_word));
            words.any(|word| word.eq_ignore_ascii_case(name))
        };
        let reads_host = reads("host") || (reads("headers") && names("host"));
        let reads_path = ["path", "paths", "pathInfo", "pathInfos", "uri"]
            .into_iter()
            .any(reads);
        let paths = path_texts(source).filter(|text| reads_path && !text.is_empty());
        let hosts = others.iter().copied().filter(|_| reads_host);
        let headers = entry_names(source, "headers", &others);
        Self {
            headers: headers
                .iter()
                .filter_map(|name| HeaderName::from_bytes(name.as_bytes()).ok())
                .collect(),
            parameters: entry_names(source, "params", &others).into_iter().collect(),
            paths: paths.map(Box::from).collect(),
            hosts: hosts.map(Box::from).collect(),
            takes_head_as_get: reads("method") && names("GET") && !names("HEAD"),
            takes_last_value: reads("params") && !source.contains("][1]"),
        }
    }

    pub(super) fn compares_host(&self) -> bool {
        !self.hosts.is_empty()
    }

    /// Returns `path_info`, which follows `prefix` in the path, without its final slash.
    pub(super) fn without_final_slash<'p>(
        &self,
        prefix: &str,
        path_info: &'p str,
    ) -> Option<&'p str> {
        let shorter = path_info.strip_suffix('/')?;
        if shorter.is_empty() || self.paths.is_empty() {
            return None;
        }
        let is_named = |end: &str, text: &str| match text.strip_suffix(end) {
            Some(start) => prefix.ends_with(start),
            None => end.ends_with(text),
        };
        let is_shorter_named = self.paths.iter().any(|text| is_named(shorter, text));
        let needs_slash = |text: &str| {
            is_named(path_info, text)
                || (!is_shorter_named && text.contains(['[', '(', '\\', '*', '+', '|']))
        };
        let texts = self.paths.iter().map(|text| fixed_start(text));
        let mut with_slash = texts.filter(|text| text.ends_with('/'));
        // A sole slash is the root or a separator, unless the condition has no other text.
        let is_kept = with_slash.any(|text| match text {
            "/" => self.paths.len() == 1,
            _ => needs_slash(text),
        });
        (!is_kept).then_some(shorter)
    }

    /// Returns `host` in lower case, and without its port and final dot, if that differs.
    pub(super) fn plain_host(&self, host: &str) -> Option<String> {
        let is_unusual = |byte: u8| byte == b':' || byte.is_ascii_uppercase();
        if self.hosts.is_empty() || !(host.ends_with('.') || host.bytes().any(is_unusual)) {
            return None;
        }
        let texts = || self.hosts.iter().map(|text| &**text);
        if texts().any(|text| text == host) {
            return None;
        }
        let (name, port) = match host.rfind(':') {
            Some(colon) if !host.ends_with(']') => host.split_at(colon),
            _ => (host, ""),
        };
        let is_written = texts().any(|text| {
            text.contains('.')
                && text.bytes().any(|byte| byte.is_ascii_uppercase())
                && host.contains(text)
        });
        let mut plain = name.strip_suffix('.').unwrap_or(name).to_owned();
        if !is_written {
            plain.make_ascii_lowercase();
        }
        let with_port = [plain.as_str(), port].concat();
        let is_named = |host: &str| {
            texts().any(|text| text == host || (text.contains('.') && host.ends_with(text)))
        };
        let has_port = |text: &str| text.matches(':').count() > text.matches("(?:").count();
        if is_named(&with_port) || (!is_named(&plain) && texts().any(has_port)) {
            plain = with_port;
        }
        (plain != host).then_some(plain)
    }
}

/// Returns the names that a condition may look up in a `property` of the request, unless it asks for a second value. If it
/// uses the whole map, as `getFirst` does, that is any of its `texts`.
fn entry_names(source: &str, property: &str, texts: &[&str]) -> BTreeSet<String> {
    if source.contains("][1]") {
        return BTreeSet::new();
    }
    let reads = EntryReads::of("request", source);
    let mut names = BTreeSet::new();
    for entry in &reads.whole {
        match entry.as_slice() {
            [map] if map == property => names.extend(texts.iter().copied().map(str::to_owned)),
            [map, name, ..] if map == property => {
                names.insert(name.clone());
            }
            _ => {}
        }
    }
    names
}

/// Returns the texts that begin with a slash, or follow a variable for the path.
pub(super) fn path_texts(source: &str) -> impl Iterator<Item = &str> {
    quoted_texts(source)
        .filter(|(text, follows_path)| *follows_path || text.starts_with('/'))
        .map(|(text, _)| text)
}

/// Returns each text in quotes, and whether the last variable before it is one for the path.
fn quoted_texts(source: &str) -> impl Iterator<Item = (&str, bool)> {
    let mut follows_path = false;
    let pieces = source.split(['\'', '"']).enumerate();
    pieces.filter_map(move |(index, piece)| {
        if !index.is_multiple_of(2) {
            return Some((piece, follows_path));
        }
        if let Some((_, variable)) = piece.rsplit_once('#') {
            follows_path =
                variable.starts_with("request.path") && !variable.starts_with("request.pathParams");
        }
        None
    })
}

fn ends_word(character: char) -> bool {
    !character.is_ascii_alphanumeric() && character != '-'
}

/// Removes a query, and the end of a regular expression that matches any rest.
fn fixed_start(text: &str) -> &str {
    match text.find("/?") {
        Some(slash) => &text[..=slash],
        None => text.trim_end_matches('$').trim_end_matches(".*"),
    }
}

#[cfg(test)]
mod tests {
    use crate::Condition;

    fn condition(test: &str) -> Condition {
        Condition::compile(&format!("#request.{test}")).unwrap()
    }

    #[test]
    fn a_final_slash_is_removed_unless_the_condition_names_it() {
        for (test, path_info, expected) in [
            ("pathInfo == '/admin'", "/admin/", Some("/admin")),
            ("path == '/shop/admin'", "/admin/", Some("/admin")),
            ("pathInfo matches '/a/[0-9]+'", "/a/1/", Some("/a/1")),
            (
                "pathInfo == '/a' || #request.path == '/b/a/'",
                "/a/",
                Some("/a"),
            ),
            (
                "pathInfo == '/a' || #request.pathInfo == '/'",
                "/a/",
                Some("/a"),
            ),
            ("pathInfo == '/admin'", "/admin", None),
            ("pathInfo != '/'", "/", None),
            ("pathInfo != '/health/'", "/health/", None),
            ("path != '/shop/health/'", "/health/", None),
            ("uri != '/shop/health/?a=1'", "/health/", None),
            ("pathInfo.endsWith('/') == false", "/a/", None),
            ("pathInfo matches '/public/.*'", "/public/", None),
            ("pathInfo matches '/(a|b)/.*'", "/a/", None),
            ("params['next'][0] == '/a'", "/a/", None),
        ] {
            let found = condition(test).path_without_final_slash("/shop", path_info);
            assert_eq!(found, expected, "{test} {path_info}");
        }
    }

    #[test]
    fn a_host_loses_what_the_condition_does_not_name() {
        for (test, host, expected) in [
            ("host == 'a.test'", "A.test.:8082", Some("a.test")),
            ("host.endsWith('.test')", "a.test:80", Some("a.test")),
            ("headers['Host'][0] == 'a.test'", "A.test", Some("a.test")),
            ("host == 'a.test:80'", "A.test:80", Some("a.test:80")),
            ("host == '[::1]'", "[::1]:80", Some("[::1]")),
            ("host == 'a.test'", "a.test", None),
            ("host != 'a.test:80'", "a.test:80", None),
            ("host != 'A.test'", "A.test", None),
            ("host matches 'a.test:[0-9]+'", "a.test:80", None),
            ("method == 'GET'", "A.test:80", None),
        ] {
            let found = condition(test).plain_host(host);
            assert_eq!(found.as_deref(), expected, "{test} {host}");
        }
    }

    #[test]
    fn head_counts_as_get_unless_the_condition_names_it() {
        for (test, expected) in [
            ("method == 'GET'", true),
            ("method matches 'GET|POST'", true),
            ("method == 'GET' && #request.path == '/head'", true),
            ("method != 'HEAD'", false),
            ("method == 'GET' && #request.method != 'HEAD'", false),
            ("params['verb'][0] == 'GET'", false),
        ] {
            assert_eq!(condition(test).takes_head_as_get(), expected, "{test}");
        }
    }
}
