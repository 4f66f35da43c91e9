//! The other ways in which an endpoint may read the path, the query, the host and the method. Steps that deny access and
//! the selection rules of keyless plans check them all.

use std::iter;

use http::{Method, header::HOST};
use percent_encoding::percent_decode_str;
use tidegate_expression::{
    Condition, Lookup, ParsedBody, Scope, Segment, TargetUse, Text, TimeAndRandom, Value, ValueMap,
};

use super::{Exchange, QueryParameter, scope};

/// A longer query counts as repeating a name, because comparing all pairs would cost more than another evaluation.
const COMPARED_PARAMETERS_MAX: usize = 8;

impl Exchange {
    /// Returns whether an endpoint may read what a condition reads otherwise than it was sent.
    #[must_use]
    pub fn has_other_spellings(&self, condition: &Condition) -> bool {
        self.any_other_spelling(condition, &|_| true)
    }

    /// Returns whether a condition [may hold](Condition::may_hold) for a spelling of the request other than the one that was sent.
    #[must_use]
    pub fn holds_for_other_spelling(&self, condition: &Condition) -> bool {
        self.any_other_spelling(condition, &|spelling| condition.may_hold(spelling))
    }

    /// Returns whether a condition [holds](Self::holds) for the request as it was sent, and for each other spelling.
    #[must_use]
    pub fn holds_for_every_spelling(&self, condition: &Condition) -> bool {
        self.holds(condition)
            && !self.any_other_spelling(condition, &|spelling| {
                !condition.evaluate(spelling).unwrap_or_else(|error| {
                    self.record_failed_condition(condition, error);
                    false
                })
            })
    }

    /// Tests each combination of the readings that apply, except the request as it was sent.
    fn any_other_spelling(&self, condition: &Condition, test: SpellingTest<'_>) -> bool {
        if !condition.depends_on_spelling() {
            return false;
        }
        let request = &self.request;
        let plain_host = if condition.compares_host() {
            condition.plain_host(request.host())
        } else {
            None
        };
        let may_be_get = condition.takes_head_as_get() && request.method == Method::HEAD;
        let may_be_reversed = condition.takes_last_value() && self.may_repeat_parameter();
        let choices = |applies: bool| iter::once(false).chain(applies.then_some(true));
        choices(plain_host.is_some()).any(|is_plain| {
            choices(may_be_get).any(|is_get| {
                choices(may_be_reversed).any(|is_reversed| {
                    let spelling = Spelling {
                        exchange: self,
                        path_info: request.path.info(),
                        is_decoded: false,
                        host: plain_host.as_deref().filter(|_| is_plain),
                        is_get,
                        is_reversed,
                    };
                    ((is_plain || is_get || is_reversed) && test(&spelling))
                        || spelling.any_other_target(condition, test)
                })
            })
        })
    }

    fn may_repeat_parameter(&self) -> bool {
        let parameters = self.request.query.parameters();
        parameters.len() > COMPARED_PARAMETERS_MAX
            || (1..parameters.len()).any(|index| {
                let name = parameters[index].decoded_name();
                let mut earlier = parameters[..index].iter();
                earlier.any(|parameter| parameter.decoded_name() == name)
            })
    }

    fn has_encoded_target(&self) -> bool {
        memchr::memchr2(b'%', b'+', self.request.path.uri().as_bytes()).is_some()
    }
}

type SpellingTest<'t> = &'t dyn Fn(&dyn Scope) -> bool;

/// An exchange as an endpoint may read it.
struct Spelling<'a> {
    exchange: &'a Exchange,
    path_info: &'a str,
    /// Whether the query is decoded, as the path is.
    is_decoded: bool,
    /// `None` for the host that was sent.
    host: Option<&'a str>,
    /// Whether `GET` replaces the method.
    is_get: bool,
    /// Whether the last value of a query parameter comes first.
    is_reversed: bool,
}

impl Spelling<'_> {
    /// Tests the other interpretations of the path, and each of them decoded, in the condition's letter case and without a
    /// final slash.
    fn any_other_target(&self, condition: &Condition, test: SpellingTest<'_>) -> bool {
        let decodes = match condition.target_use() {
            TargetUse::None => return false,
            TargetUse::Plain => self.exchange.has_encoded_target(),
            TargetUse::Encoded => false,
        };
        let passes = |path_info: &str, is_decoded: bool| {
            test(&Spelling {
                exchange: self.exchange,
                path_info,
                is_decoded,
                host: self.host,
                is_get: self.is_get,
                is_reversed: self.is_reversed,
            })
        };
        let passes_shorter = |path_info: &str, is_decoded: bool| {
            path_info.ends_with('/')
                && condition
                    .path_without_final_slash(self.prefix(), path_info)
                    .is_some_and(|shorter| passes(shorter, is_decoded))
        };
        let passes_changed = |path_info: &str, is_decoded: bool| {
            passes_shorter(path_info, is_decoded)
                || condition
                    .respelled_path(path_info)
                    .is_some_and(|respelled| {
                        passes(&respelled, is_decoded) || passes_shorter(&respelled, is_decoded)
                    })
        };
        let passes_decoded = |path_info: &str| {
            let decoded = percent_decode_str(path_info).decode_utf8_lossy();
            passes(&decoded, true) || passes_changed(&decoded, true)
        };
        let paths = || self.exchange.request.path.interpretations();
        paths().skip(1).any(|path| passes(path, false))
            || paths().any(|path| passes_changed(path, false) || (decodes && passes_decoded(path)))
    }

    /// Returns the part of the path before `path_info`.
    fn prefix(&self) -> &str {
        let sent = &self.exchange.request.path;
        sent.raw().trim_suffix(sent.info())
    }

    fn path(&self) -> String {
        [self.prefix(), self.path_info].concat()
    }

    fn params(&self, path: &[Segment]) -> Lookup {
        let value_of = |parameter: &QueryParameter| {
            if self.is_decoded {
                parameter.decoded_value()
            } else {
                parameter.normalized_value()
            }
        };
        if !self.is_reversed {
            return scope::params(&self.exchange.request, path, value_of);
        }
        // Without the index, the lookup returns all values.
        let to_name = path.get(..2).unwrap_or(path);
        match scope::params(&self.exchange.request, to_name, value_of) {
            Lookup::Found { value, used } => Lookup::found(reversed(&value), used),
            other => other,
        }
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
            Some("params") => self.params(path),
            Some("method") if self.is_get => Lookup::found(Text::constant("GET"), 1),
            Some("host") if self.host.is_some() => Lookup::found(self.host, 1),
            Some("headers") if self.host.is_some() && is_host_header(path) => {
                Lookup::found(Value::list(self.host.map(Value::from)), 2)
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

    fn why_unknown(&self, variable: &str, path: &[Segment]) -> Option<&'static str> {
        self.exchange.why_unknown(variable, path)
    }
}

fn is_host_header(path: &[Segment]) -> bool {
    matches!(path.get(1), Some(Segment::Key(key)) if key.header() == Some(&HOST))
}

/// Reverses the values of one parameter, or of each in a map.
fn reversed(value: &Value) -> Value {
    match value {
        Value::List(values) => Value::list(values.iter().rev().cloned()),
        Value::Map(parameters) => {
            let entries = parameters.iter();
            let entries = entries.map(|(name, values)| (name.clone(), reversed(values)));
            entries.collect::<ValueMap>().into()
        }
        other => other.clone(),
    }
}
