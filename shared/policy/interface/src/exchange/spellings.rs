//! The other ways in which an endpoint may read the path and the query. Steps that deny access check them all.

use percent_encoding::percent_decode_str;
use tidegate_expression::{
    Condition, Lookup, ParsedBody, Scope, Segment, TargetUse, Text, TimeAndRandom,
};

use super::{Exchange, QueryParameter, scope};

impl Exchange {
    /// Returns whether an endpoint may read the path or the query otherwise than it was sent.
    #[must_use]
    pub fn has_other_spellings(&self) -> bool {
        self.request.path.interpretations().nth(1).is_some() || self.has_encoded_target()
    }

    /// Returns whether a condition holds for another interpretation of the path, after the path and the query are decoded, or
    /// for the path in the condition's letter case.
    #[must_use]
    pub fn holds_for_other_spelling(&self, condition: &Condition) -> bool {
        let decodes = match condition.target_use() {
            TargetUse::None => return false,
            TargetUse::Plain => self.has_encoded_target(),
            TargetUse::Encoded => false,
        };
        let holds = |path_info: &str, is_decoded| {
            condition.holds(&Spelling {
                exchange: self,
                path_info,
                is_decoded,
            })
        };
        let holds_respelled = |path_info: &str, is_decoded| {
            let respelled = condition.respelled_path(path_info);
            respelled.is_some_and(|respelled| holds(&respelled, is_decoded))
        };
        let holds_decoded = |path_info: &str| {
            let decoded = percent_decode_str(path_info).decode_utf8_lossy();
            holds(&decoded, true) || holds_respelled(&decoded, true)
        };
        let paths = || self.request.path.interpretations();
        paths().skip(1).any(|path| holds(path, false))
            || paths().any(|path| holds_respelled(path, false) || (decodes && holds_decoded(path)))
    }

    fn has_encoded_target(&self) -> bool {
        memchr::memchr2(b'%', b'+', self.request.path.uri().as_bytes()).is_some()
    }
}

/// An exchange with another path after its context path.
struct Spelling<'a> {
    exchange: &'a Exchange,
    path_info: &'a str,
    /// Whether the query is decoded, as the path is.
    is_decoded: bool,
}

impl Spelling<'_> {
    fn path(&self) -> String {
        let sent = &self.exchange.request.path;
        [sent.raw().trim_suffix(sent.info()), self.path_info].concat()
    }

    fn uri(&self) -> String {
        match self.exchange.request.path.uri().split_once('?') {
            Some((_, query)) if self.is_decoded => {
                format!(
                    "{}?{}",
                    self.path(),
                    percent_decode_str(query).decode_utf8_lossy()
                )
            }
            Some((_, query)) => format!("{}?{query}", self.path()),
            None => self.path(),
        }
    }
}

impl Scope for Spelling<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        let name = path.first().and_then(Segment::as_key);
        match name.filter(|_| variable == "request") {
            Some("uri") => Lookup::found(self.uri(), 1),
            Some("path") => Lookup::found(self.path(), 1),
            Some("paths") => Lookup::found(scope::segments(&self.path()), 1),
            Some("pathInfo") => Lookup::found(self.path_info, 1),
            Some("pathInfos") => Lookup::found(scope::segments(self.path_info), 1),
            Some("params") if self.is_decoded => {
                scope::params(&self.exchange.request, path, QueryParameter::decoded_value)
            }
            _ => self.exchange.lookup(variable, path),
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        Scope::time_and_random(self.exchange)
    }

    fn parsed_body(&self, text: &Text) -> Option<&dyn ParsedBody> {
        self.exchange.parsed_body(text)
    }
}
