//! The other ways in which an endpoint may read the path, the query, the headers and the method. Steps that deny access and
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

/// How many values of one header or parameter are tried as the first, besides the last. Each costs an evaluation.
const TRIED_VALUES_MAX: usize = 16;

/// The position of the last value, in a list of any length.
const LAST: usize = usize::MAX;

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
        let count = self.most_values(condition);
        let tries_last = count > 1 || (condition.takes_last_value() && self.may_repeat_parameter());
        let positions = || {
            (0..count.saturating_sub(1).clamp(1, TRIED_VALUES_MAX))
                .chain(tries_last.then_some(LAST))
        };
        let choices = |applies: bool| iter::once(false).chain(applies.then_some(true));
        choices(plain_host.is_some()).any(|is_plain| {
            choices(may_be_get).any(|is_get| {
                positions().any(|position| {
                    let spelling = Spelling {
                        exchange: self,
                        path_info: request.path.info(),
                        is_decoded: false,
                        host: plain_host.as_deref().filter(|_| is_plain),
                        is_get,
                        position,
                        reorders_headers: position > 0
                            && !condition.repeatable_headers().is_empty(),
                    };
                    ((is_plain || is_get || position > 0) && test(&spelling))
                        || spelling.any_other_target(condition, test)
                })
            })
        })
    }

    /// Returns the greatest number of values among the repeatable headers and parameters of a condition.
    fn most_values(&self, condition: &Condition) -> usize {
        let request = &self.request;
        let headers = condition
            .repeatable_headers()
            .iter()
            .map(|name| request.headers.find_all(name).count());
        let parameters = condition.repeatable_parameters().iter().map(|name| {
            let sent = request.query.parameters().iter();
            sent.filter(|parameter| parameter.decoded_name() == name.as_str())
                .count()
        });
        headers.chain(parameters).max().unwrap_or(0)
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
    /// Which value of a query parameter comes first. A shorter list begins with its last.
    position: usize,
    /// Whether that also applies to headers.
    reorders_headers: bool,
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
                position: self.position,
                reorders_headers: self.reorders_headers,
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
        let lookup = |path: &[Segment]| scope::params(&self.exchange.request, path, value_of);
        if self.position == 0 {
            return lookup(path);
        }
        self.reordered(lookup(without_index(path)), ValueMap::new())
    }

    /// Reorders the values of one header or parameter, or of each in a map. The result of a map is added to `entries`.
    fn reordered(&self, lookup: Lookup, mut entries: ValueMap) -> Lookup {
        match lookup {
            Lookup::Found {
                value: Value::Map(map),
                used,
            } => {
                for (name, values) in map.iter() {
                    entries.insert(name.clone(), starting_at(values, self.position));
                }
                Lookup::found(entries, used)
            }
            Lookup::Found { value, used } => {
                Lookup::found(starting_at(&value, self.position), used)
            }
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
            Some("headers") if self.reorders_headers => {
                let sent = self.exchange.lookup(variable, without_index(path));
                self.reordered(sent, ValueMap::ignoring_case())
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

/// Shortens the path of a header or parameter, so that its lookup returns all values.
fn without_index(path: &[Segment]) -> &[Segment] {
    path.get(..2).unwrap_or(path)
}

/// Rotates a list, so that it begins with the value at `position`, or else with its last.
fn starting_at(value: &Value, position: usize) -> Value {
    let Value::List(values) = value else {
        return value.clone();
    };
    let (before, rest) = values.split_at(position.min(values.len().saturating_sub(1)));
    Value::list(rest.iter().chain(before).cloned())
}
