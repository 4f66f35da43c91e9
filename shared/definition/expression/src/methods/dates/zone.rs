//! Time zones: `ZoneId`, `ZoneOffset` and `TimeZone` are one type here.

use std::any::Any;

use jiff::tz::{Offset, TimeZone};

use super::moment::{format_offset, parse_offset};
use crate::error::EvalErrorKind;
use crate::value::{Object, Text, Value};

#[derive(Clone, Debug)]
pub(super) struct Zone {
    /// `Europe/Paris` or `UTC`; `None` for a plain offset.
    pub(super) region: Option<Text>,
    pub(super) rules: TimeZone,
}

impl Zone {
    pub(super) const UTC: Self = Self {
        region: None,
        rules: TimeZone::UTC,
    };

    pub(super) fn fixed(offset_seconds: i32) -> Self {
        let offset = Offset::from_seconds(offset_seconds).unwrap_or(Offset::UTC);
        Self {
            region: None,
            rules: TimeZone::fixed(offset),
        }
    }

    /// Finds a zone by `Z`, `+02:00`, `GMT+2`, or its name in the system's time zone database.
    pub(super) fn parse(id: &str) -> Result<Self, EvalErrorKind> {
        let (prefix, offset) = match id.split_at_checked(3) {
            Some((prefix @ ("UTC" | "GMT"), offset)) => (prefix, offset),
            _ => ("", id),
        };
        let seconds = match offset {
            "" if !prefix.is_empty() => Some(0),
            // The hour may be a single digit.
            _ => parse_offset(offset)
                .or_else(|| parse_offset(&offset.replace('+', "+0").replace('-', "-0"))),
        };
        if let Some(seconds) = seconds {
            let written = if seconds == 0 {
                String::new()
            } else {
                format_offset(seconds, ":", "")
            };
            let region = (!prefix.is_empty()).then(|| format!("{prefix}{written}").into());
            return Ok(Self {
                region,
                ..Self::fixed(seconds)
            });
        }
        let rules = TimeZone::get(id).map_err(|_unknown| {
            EvalErrorKind::unsupported(id, "a time zone such as UTC, +02:00 or Europe/Paris")
        })?;
        Ok(Self {
            region: Some(id.into()),
            rules,
        })
    }

    /// Returns the zone given by an argument, as an object or ID; UTC if the argument is absent.
    pub(super) fn argument(arguments: &[Value], index: usize) -> Result<Self, EvalErrorKind> {
        match arguments.get(index) {
            None => Ok(Self::UTC),
            // `Calendar.getInstance` accepts a locale in the same position.
            Some(Value::Object(object)) if object.type_name() == "Locale" => Ok(Self::UTC),
            Some(Value::Object(object))
                if let Some(zone) = object.as_any().and_then(<dyn Any>::downcast_ref::<Self>) =>
            {
                Ok(zone.clone())
            }
            Some(other) => Self::parse(&other.to_text().unwrap_or_default()),
        }
    }
}

impl Object for Zone {
    fn type_name(&self) -> &'static str {
        "time zone"
    }

    fn to_text(&self) -> Text {
        self.region.clone().unwrap_or_else(|| {
            let offset = self.rules.to_fixed_offset().unwrap_or(Offset::UTC);
            format_offset(offset.seconds(), ":", "Z").into()
        })
    }

    fn call(&self, method: &str, _arguments: &[Value]) -> Option<Result<Value, String>> {
        match method {
            "getId" | "getID" => Some(Ok(self.to_text().into())),
            "toZoneId" => Some(Ok(crate::methods::method::object(self.clone()))),
            _ => None,
        }
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }
}
