//! The `Alert` resource.

use std::{ops::RangeInclusive, time::Duration};

use serde_json::Value;

use super::Condition;
use super::condition::alert_condition;
use crate::schema::{
    Shape::{Scalar, Text},
    TEXTS, flag, object, one_of,
};
use crate::{
    Kind, Violation,
    document::PlainKind,
    limits,
    read::{JsonCursor, Label, ViolationCollector},
};

const NOTIFIERS_MAX: usize = 16;
const DAMPENING: RangeInclusive<Duration> = Duration::ZERO..=Duration::from_secs(24 * 3600);

const REPETITION: RangeInclusive<Duration> =
    Duration::from_secs(10)..=Duration::from_secs(7 * 24 * 3600);

/// The names and the validation of the kind.
pub const ALERT: PlainKind = PlainKind {
    kind: Kind::Alert,
    validate: |spec| {
        let collector = ViolationCollector::default();
        let at = JsonCursor::root(spec, &collector);
        at.reject_undeclared(alert::SHAPE);
        Alert::read_at(&at);
        collector.finish(()).err().unwrap_or_default()
    },
};

/// A valid alert.
#[derive(Clone, Debug, PartialEq)]
pub struct Alert {
    /// Text for the recipients; may be empty.
    pub description: String,
    /// Whether it is evaluated.
    pub enabled: bool,
    /// How urgent it is.
    pub severity: Severity,
    /// Its API; `None` for the whole environment. An ID once it is stored, and an ID or a name before.
    pub api: Option<String>,
    /// The region whose edges it watches; `None` for all.
    pub region: Option<String>,
    /// How often it is notified again while it fires.
    pub repeat_every: Option<Duration>,
    /// When it fires.
    pub condition: Condition,
    /// How long a change must last.
    pub dampening: Dampening,
    /// The notifiers that report it, whatever they select. Named like `api`.
    pub notifiers: Vec<String>,
}

/// How urgent an alert is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// `INFO`.
    Info,
    /// `WARNING`, the default.
    Warning,
    /// `CRITICAL`.
    Critical,
}

impl Label for Severity {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("INFO", Self::Info),
        ("WARNING", Self::Warning),
        ("CRITICAL", Self::Critical),
    ];
}

impl Severity {
    /// Returns its name in manifests.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.label()
    }
}

/// Keeps short changes of a condition from changing the alert.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Dampening {
    /// How long the condition must hold before the alert fires; `for` in manifests.
    pub fire_after: Duration,
    /// How long it must be over before the alert resolves.
    pub resolve_after: Duration,
}

impl Alert {
    /// Returns its condition in words, with its region.
    #[must_use]
    pub fn describe(&self) -> String {
        match &self.region {
            Some(region) => format!("{} in the region {region}", self.condition),
            None => self.condition.to_string(),
        }
    }

    /// Reads a canonical document.
    ///
    /// # Errors
    /// Lists every violation.
    pub fn read(document: &Value) -> Result<Self, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let alert = Self::read_at(&JsonCursor::root(document, &collector));
        collector.finish(alert)?.ok_or_else(Vec::new)
    }

    fn read_at(at: &JsonCursor<'_>) -> Option<Self> {
        let api = at.field("api");
        let condition = Condition::read(at);
        if let (Some(api), Some(Condition::EdgeOffline)) = (&api, &condition) {
            api.fail("no API: EDGE_OFFLINE watches the edges of the whole environment");
        }
        let region = at.field("region");
        if let (Some(region), Some(Condition::QuotaUsage { .. })) = (&region, &condition) {
            region.fail("no region: the counters of QUOTA_USAGE are shared by all regions");
        }
        if let Some(region) = region
            .as_ref()
            .filter(|_| condition.as_ref().is_some_and(Condition::is_about_webhooks))
        {
            region.fail("no region: an edge of any region may deliver a webhook");
        }
        let dampening = at.part("dampening");
        dampening.reject_undeclared(dampening::SHAPE);
        let delay = |name| read_duration(&dampening, name, &DAMPENING).unwrap_or_default();
        Some(Self {
            description: at
                .text("description", limits::SHORT_TEXT)
                .unwrap_or_default(),
            enabled: at.is_set(alert::enabled),
            severity: at.label("severity", Severity::Warning),
            api: api.map(|_| at.required_text("api", limits::NAME)),
            region: region.map(|_| at.required_text("region", limits::NAME)),
            repeat_every: read_duration(at, "repeatEvery", &REPETITION),
            dampening: Dampening {
                fire_after: delay("for"),
                resolve_after: delay("resolveAfter"),
            },
            notifiers: at.texts("notifiers", NOTIFIERS_MAX, limits::NAME),
            condition: condition?,
        })
    }
}

/// Reads an optional duration, which must be in `range`. Alerts are evaluated every 10 seconds, so it is a multiple of that.
pub(super) fn read_duration(
    at: &JsonCursor<'_>,
    name: &str,
    range: &RangeInclusive<Duration>,
) -> Option<Duration> {
    let field = at.field(name)?;
    let duration = match field.value() {
        Value::String(text) => parse_duration(text),
        number => (number.as_u64() == Some(0)).then_some(Duration::ZERO),
    };
    let duration =
        duration.filter(|found| range.contains(found) && found.as_secs().is_multiple_of(10));
    if duration.is_none() {
        let [min, max] = [*range.start(), *range.end()].map(format_duration);
        field.fail(format!(
            "a duration such as 30s or 5m, from {min} to {max} in steps of 10s"
        ));
    }
    duration
}

/// The units of durations, with their seconds.
const UNITS: [(char, u64); 3] = [('h', 3600), ('m', 60), ('s', 1)];

/// Parses a duration such as `90s` or `1h30m`.
fn parse_duration(text: &str) -> Option<Duration> {
    let (mut rest, mut seconds) = (text, 0);
    for (unit, length) in UNITS {
        if let Some((number, after)) = rest.split_once(unit) {
            seconds += u64::from(number.trim().parse::<u32>().ok()?) * length;
            rest = after;
        }
    }
    (rest.is_empty() && !text.is_empty()).then(|| Duration::from_secs(seconds))
}

pub(super) fn format_duration(duration: Duration) -> String {
    let (mut rest, mut parts) = (duration.as_secs(), Vec::new());
    for (unit, length) in UNITS {
        if rest >= length || (length == 1 && parts.is_empty()) {
            parts.push(format!("{}{unit}", rest / length));
            rest %= length;
        }
    }
    parts.concat()
}

object! {
    alert {
        /// The text for the recipients.
        description: Text,
        /// Whether the alert is evaluated.
        enabled: flag(true),
        /// How urgent it is.
        severity: one_of::<Severity>().or("WARNING"),
        /// The ID or name of the API that it watches. By default it watches the whole environment.
        api: Text,
        /// The region whose edges it watches. By default it watches all.
        region: Text,
        /// How often it is notified again while it fires, such as `1h`.
        repeatEvery: Text,
        /// When it fires.
        condition: alert_condition::SHAPE.required(),
        /// How long a change of the condition must last.
        dampening: dampening::SHAPE,
        /// The notifiers that report it, whatever events they select.
        notifiers: TEXTS,
    }

    dampening {
        /// How long the condition must hold before the alert fires, such as `2m`.
        r#for: Scalar,
        /// How long it must be over before the alert resolves.
        resolveAfter: Scalar,
    }
}
