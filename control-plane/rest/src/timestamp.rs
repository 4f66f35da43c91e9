//! Timestamps: RFC 3339 in JSON; Unix milliseconds in the operator API, where 0 means unset.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _, ser::Error as _};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

/// End of the year 9999, the limit of RFC 3339. Later values are used to mean "never": the maximum
/// integer, or the last second of that year in a time zone west of UTC.
const UNIX_MS_MAX: u64 = 253_402_300_799_999;

/// A point in time, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timestamp(pub u64);

impl Timestamp {
    /// Returns `None` if `ms` is 0.
    pub(crate) fn unless_zero(ms: u64) -> Option<Self> {
        (ms != 0).then_some(Self(ms))
    }

    /// Returns the seconds from now until this time; 0 if it has passed.
    pub(crate) fn seconds_left(self) -> i64 {
        let at = i64::try_from(self.0 / 1000).unwrap_or(i64::MAX);
        (at - OffsetDateTime::now_utc().unix_timestamp()).max(0)
    }

    /// Whether the time is now or earlier.
    pub(crate) fn has_passed(self) -> bool {
        i128::from(self.0) * 1_000_000 <= OffsetDateTime::now_utc().unix_timestamp_nanos()
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let ms = i128::from(self.0.min(UNIX_MS_MAX));
        let at = OffsetDateTime::from_unix_timestamp_nanos(ms * 1_000_000);
        let text = at.map_err(S::Error::custom)?.format(&Rfc3339);
        serializer.serialize_str(&text.map_err(S::Error::custom)?)
    }
}

impl<'de> Deserialize<'de> for Timestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Cow::<str>::deserialize(deserializer)?;
        let at = OffsetDateTime::parse(&text, &Rfc3339).map_err(D::Error::custom)?;
        let ms = at.unix_timestamp_nanos() / 1_000_000;
        match u64::try_from(ms) {
            Ok(ms) if ms > 0 => Ok(Self(ms)),
            _ => Err(D::Error::custom("expected a time after 1970")),
        }
    }
}

impl JsonSchema for Timestamp {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Moment".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "string", "format": "date-time"})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preserves_milliseconds() {
        let text = "\"2026-05-01T08:00:00.25Z\"";
        let moment: Timestamp = serde_json::from_str(text).unwrap();
        assert_eq!(moment, Timestamp(1_777_622_400_250));
        assert_eq!(serde_json::to_string(&moment).unwrap(), text);
        assert!(serde_json::from_str::<Timestamp>("\"1969-12-31T23:59:59Z\"").is_err());
    }

    #[test]
    fn serializes_any_stored_time() {
        let western: Timestamp = serde_json::from_str("\"9999-12-31T23:59:59-05:00\"").unwrap();
        for never in [western, Timestamp(u64::MAX)] {
            let shown = serde_json::to_string(&never).unwrap();
            assert_eq!(shown, "\"9999-12-31T23:59:59.999Z\"");
        }
    }
}
