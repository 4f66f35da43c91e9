//! The headers that carry the context of a trace between services: W3C Trace Context and Baggage, and B3.

use std::collections::HashMap;

use http::{HeaderName, HeaderValue};
use opentelemetry::{
    Context,
    propagation::TextMapPropagator,
    trace::{SpanContext, TraceContextExt as _},
};
use opentelemetry_propagator_b3::{B3Encoding, Propagator as B3};
use opentelemetry_sdk::propagation::TraceContextPropagator;

/// The header of W3C Baggage.
pub static BAGGAGE: HeaderName = HeaderName::from_static("baggage");
static W3C_FIELDS: [HeaderName; 2] = [
    HeaderName::from_static("traceparent"),
    HeaderName::from_static("tracestate"),
];
static B3_FIELDS: [HeaderName; 6] = [
    HeaderName::from_static("b3"),
    HeaderName::from_static("x-b3-traceid"),
    HeaderName::from_static("x-b3-spanid"),
    HeaderName::from_static("x-b3-parentspanid"),
    HeaderName::from_static("x-b3-sampled"),
    HeaderName::from_static("x-b3-flags"),
];

/// What the W3C recommendations require a service to pass on. A longer `tracestate` is dropped alone.
const FIELD_BYTES_MAX: usize = 512;
const BAGGAGE_BYTES_MAX: usize = 8192;
const BAGGAGE_MEMBERS_MAX: usize = 180;

/// A format of trace context.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Propagator {
    /// `traceparent` and `tracestate`.
    TraceContext,
    /// `b3`.
    B3,
    /// `X-B3-TraceId` and its siblings.
    B3Multi,
}

/// The formats that are read, in this order, and written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Propagation(pub Vec<Propagator>);

/// The context of an incoming request.
#[derive(Debug)]
pub struct Extracted {
    /// The caller's span; `None` starts a new trace.
    pub caller: Option<SpanContext>,
    /// Whether `baggage` is malformed or too large, and must not be passed on.
    pub has_invalid_baggage: bool,
}

impl Default for Propagation {
    fn default() -> Self {
        Self(vec![Propagator::TraceContext])
    }
}

impl Propagation {
    /// Reads the context of a request. `header` returns all values of a header, joined by commas.
    pub fn extract(&self, header: &dyn Fn(&HeaderName) -> Option<String>) -> Extracted {
        let has_invalid_baggage = header(&BAGGAGE).is_some_and(|baggage| !is_baggage(&baggage));
        let mut formats = self.0.iter().filter(|_| !has_invalid_baggage);
        Extracted {
            caller: formats.find_map(|format| format.extract(header)),
            has_invalid_baggage,
        }
    }

    /// Returns the headers to remove from a request before [`Propagation::inject`].
    pub fn fields(&self) -> impl Iterator<Item = &'static HeaderName> {
        self.0.iter().flat_map(|format| format.fields())
    }

    /// Calls `set` with each header that makes `span` the parent of the next service's span.
    pub fn inject(&self, span: &SpanContext, set: &mut dyn FnMut(HeaderName, HeaderValue)) {
        let mut set = |name: &HeaderName, value: String| {
            if let Ok(value) = HeaderValue::try_from(value) {
                set(name.clone(), value);
            }
        };
        for format in &self.0 {
            let Some(b3) = format.b3() else {
                // Written directly, because every traced request does it.
                let (trace, id, flags) = (span.trace_id(), span.span_id(), span.trace_flags());
                set(&W3C_FIELDS[0], format!("00-{trace}-{id}-{flags:02x}"));
                let state = span.trace_state().header();
                if !state.is_empty() {
                    set(&W3C_FIELDS[1], state);
                }
                continue;
            };
            let mut fields = HashMap::new();
            b3.inject_context(
                &Context::new().with_remote_span_context(span.clone()),
                &mut fields,
            );
            // The library also writes the multiple headers when it is asked for the single one.
            let (single, multiple) = B3_FIELDS.split_at(1);
            for name in if *format == Propagator::B3 {
                single
            } else {
                multiple
            } {
                fields
                    .remove(name.as_str())
                    .into_iter()
                    .for_each(|value| set(name, value));
            }
        }
    }
}

impl Propagator {
    fn fields(self) -> &'static [HeaderName] {
        match self {
            Self::TraceContext => &W3C_FIELDS,
            Self::B3 | Self::B3Multi => &B3_FIELDS,
        }
    }

    fn b3(self) -> Option<B3> {
        match self {
            Self::TraceContext => None,
            Self::B3 => Some(B3::with_encoding(B3Encoding::SingleHeader)),
            Self::B3Multi => Some(B3::with_encoding(B3Encoding::MultipleHeader)),
        }
    }

    fn extract(self, header: &dyn Fn(&HeaderName) -> Option<String>) -> Option<SpanContext> {
        let fields = self.fields().iter().filter_map(|name| {
            let value = header(name).filter(|value| value.len() <= FIELD_BYTES_MAX)?;
            Some((name.as_str().to_owned(), value))
        });
        let fields: HashMap<String, String> = fields.collect();
        let context = match self.b3() {
            _ if fields.is_empty() => return None,
            Some(b3) => b3.extract_with_context(&Context::new(), &fields),
            None if !is_traceparent(fields.get(W3C_FIELDS[0].as_str())?) => return None,
            None => TraceContextPropagator::new().extract_with_context(&Context::new(), &fields),
        };
        Some(context.span().span_context().clone()).filter(SpanContext::is_valid)
    }
}

/// Checks the lengths and digits of the four fields, which the SDK does not.
fn is_traceparent(text: &str) -> bool {
    let mut fields = text.split('-');
    let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    let has_digits = |length| {
        fields
            .next()
            .is_some_and(|field| field.len() == length && field.bytes().all(is_digit))
    };
    // Later versions may add fields.
    [2, 32, 16, 2].into_iter().all(has_digits)
        && !(text.starts_with("00") && fields.next().is_some())
}

fn is_baggage(text: &str) -> bool {
    let is_member = |member: &str| {
        let pair = member
            .split(';')
            .next()
            .and_then(|pair| pair.split_once('='));
        pair.is_some_and(|(key, value)| {
            let is_octet = |byte: u8| byte.is_ascii_graphic() && !b"\"\\".contains(&byte);
            // A key is a token, as a header name is.
            HeaderName::try_from(key.trim()).is_ok() && value.trim().bytes().all(is_octet)
        })
    };
    let members = || text.split(',').filter(|member| !member.trim().is_empty());
    text.len() <= BAGGAGE_BYTES_MAX
        && members().count() <= BAGGAGE_MEMBERS_MAX
        && members().all(is_member)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
    const PARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    fn extract(propagation: &Propagation, headers: &[(&str, &str)]) -> Extracted {
        propagation.extract(&|name| {
            let found = headers.iter().find(|(known, _)| name == known);
            found.map(|(_, value)| (*value).to_owned())
        })
    }

    fn injected(propagation: &Propagation, headers: &[(&str, &str)]) -> Vec<String> {
        let mut fields = Vec::new();
        let caller = extract(propagation, headers).caller.unwrap();
        propagation.inject(&caller, &mut |name, value| {
            fields.push(format!("{name}: {}", value.to_str().unwrap()));
        });
        fields
    }

    #[test]
    fn trace_context_survives_a_round_trip() {
        let headers = [
            ("traceparent", PARENT),
            ("tracestate", "a=1,b=2"),
            ("baggage", "k = v;p, l=%20"),
        ];
        let expected = [
            format!("traceparent: {PARENT}"),
            "tracestate: a=1,b=2".to_owned(),
        ];
        assert_eq!(injected(&Propagation::default(), &headers), expected);
        let (later, long) = (
            PARENT.replacen("00", "01", 1) + "-more",
            format!("a={}", "b".repeat(600)),
        );
        let headers = [("traceparent", &*later), ("tracestate", &long)];
        assert_eq!(injected(&Propagation::default(), &headers), expected[..1]);
    }

    #[test]
    fn a_malformed_or_oversized_header_starts_a_new_trace() {
        for traceparent in [
            String::new(),
            "00-1-2-01".to_owned(),
            PARENT.to_uppercase(),
            PARENT.replace(TRACE, &"0".repeat(32)),
            PARENT.replacen("00", "ff", 1),
            format!("{PARENT}-"),
            format!("{PARENT},{PARENT}"),
            PARENT.replacen("00", "01", 1) + &"-more".repeat(100),
        ] {
            let found = extract(&Propagation::default(), &[("traceparent", &traceparent)]);
            assert_eq!(found.caller, None, "{traceparent}");
        }
        let (large, many) = (format!("a={}", "b".repeat(8192)), "a=b,".repeat(181));
        for baggage in ["no-value", "a b=c", "a=b c", "=b", &large, &many] {
            let found = extract(
                &Propagation::default(),
                &[("traceparent", PARENT), ("baggage", baggage)],
            );
            assert_eq!(
                (found.caller, found.has_invalid_baggage),
                (None, true),
                "{baggage}"
            );
        }
    }

    #[test]
    fn b3_is_read_and_written_on_request() {
        let b3 = format!("{TRACE}-b7ad6b7169203331-1");
        assert_eq!(
            extract(&Propagation::default(), &[("b3", &b3)]).caller,
            None
        );
        let all = Propagation(vec![
            Propagator::TraceContext,
            Propagator::B3,
            Propagator::B3Multi,
        ]);
        let expected = [
            format!("traceparent: {PARENT}"),
            format!("b3: {b3}"),
            format!("x-b3-traceid: {TRACE}"),
            "x-b3-spanid: b7ad6b7169203331".to_owned(),
            "x-b3-sampled: 1".to_owned(),
        ];
        assert_eq!(injected(&all, &[("b3", &b3)]), expected);
    }
}
