//! How values are printed, and the `<#setting>`s that change it.

use std::sync::LazyLock;

use tidegate_expression::{Text, Value};

use crate::{
    RenderError,
    date::{Date, DateKind},
    number::decimal,
    number_format::NumberFormat,
    objects::{downcast, scalar},
    type_error::type_error,
};

/// FreeMarker's default without grouping, which would break JSON.
static DEFAULT: LazyLock<NumberFormat> =
    LazyLock::new(|| NumberFormat::parse("0.###").unwrap_or_default());

/// A supported `<#setting>`.
#[derive(Debug)]
pub(crate) enum Setting {
    Number(NumberFormat),
    Boolean(Text, Text),
    Date(DateKind, Text),
    /// Sets the value that is already the default.
    Default,
}

impl Setting {
    /// Parses a setting; the error is what was expected.
    pub(crate) fn parse(name: &str, value: &str) -> Result<Self, &'static str> {
        let only = |allowed: &[&str], expected| {
            let is_allowed = allowed
                .iter()
                .any(|known| known.eq_ignore_ascii_case(value));
            is_allowed.then_some(Self::Default).ok_or(expected)
        };
        match (name, DateKind::named(name)) {
            ("number_format", _) => NumberFormat::parse(value)
                .map(Self::Number)
                .ok_or(NUMBER_FORMATS),
            ("boolean_format", _) => {
                let words = if value == "c" { "true,false" } else { value };
                let (yes, no) = words
                    .split_once(',')
                    .ok_or("two words with a comma between, or c")?;
                Ok(Self::Boolean(yes.into(), no.into()))
            }
            ("locale", _) => only(&["en_US"], "en_US"),
            ("time_zone", _) => only(&["UTC", "GMT", "Etc/UTC"], "UTC"),
            ("url_escaping_charset" | "output_encoding", _) => only(&["UTF-8", "UTF8"], "UTF-8"),
            (_, Some(kind)) if Date::is_format(value) => Ok(Self::Date(kind, value.into())),
            (_, Some(_)) => Err(DATE_FORMATS),
            _ => Err(
                "one of the settings boolean_format, date_format, datetime_format, locale, number_format, \
                      output_encoding, time_format, time_zone, url_escaping_charset",
            ),
        }
    }
}

pub(crate) const NUMBER_FORMATS: &str =
    "number, computer, currency, percent or a pattern such as #,##0.00 without exponent";
pub(crate) const DATE_FORMATS: &str =
    "iso, xs, short, medium, long, full or a pattern of the letters yMdDEaHhkKmsSzZX";

/// The settings in effect.
#[derive(Debug, Default)]
pub(crate) struct Formats {
    number: Option<NumberFormat>,
    boolean: Option<(Text, Text)>,
    dates: [Text; 3],
}

impl Formats {
    pub(crate) fn set(&mut self, setting: &Setting) {
        match setting {
            Setting::Number(format) => self.number = Some(format.clone()),
            Setting::Boolean(yes, no) => self.boolean = Some((yes.clone(), no.clone())),
            Setting::Date(kind, format) => self.dates[*kind as usize] = format.clone(),
            Setting::Default => {}
        }
    }

    pub(crate) fn date(&self, kind: DateKind) -> &str {
        &self.dates[kind as usize]
    }

    /// Returns the text of a value that can be printed: lists and maps cannot.
    pub(crate) fn print(&self, value: &Value) -> Result<Text, RenderError> {
        match (scalar(value), &self.boolean) {
            (Value::Text(text), _) => Ok(text),
            (Value::Integer(number), _) if self.number.is_none() => Ok(number.to_string().into()),
            (Value::Bool(flag), Some((yes, no))) => Ok(if flag { yes } else { no }.clone()),
            (Value::Bool(flag), None) => Ok(flag.to_string().into()),
            _ => match (decimal(value), downcast::<Date>(value)) {
                (Some(number), _) => Ok(self
                    .number
                    .as_ref()
                    .unwrap_or(&DEFAULT)
                    .format(&number)
                    .into()),
                (_, Some(date)) => date.format(self.date(date.kind)).map(Text::from),
                _ => Err(type_error("text", value)),
            },
        }
    }

    /// `?string`, `?string(format)` and `?string(yes, no)`.
    pub(crate) fn string(&self, value: &Value, arguments: &[Value]) -> Result<Value, RenderError> {
        match (
            scalar(value),
            arguments,
            decimal(value),
            downcast::<Date>(value),
        ) {
            (Value::Bool(flag), [yes, no], ..) => Ok(if flag { yes } else { no }.clone()),
            (_, [Value::Text(format), ..], Some(number), _) => match NumberFormat::parse(format) {
                Some(format) => Ok(format.format(&number).into()),
                None => Err(RenderError::Type(format!(
                    "{format:?} is not a number format"
                ))),
            },
            (_, [Value::Text(format)], _, Some(date)) => date.format(format).map(Value::from),
            _ => self.print(value).map(Value::from),
        }
    }
}
