//! The predefined `DateTimeFormatter` constants. They have optional parts that pattern letters
//! cannot express.

use super::moment::{Moment, format_offset, fraction, parse_offset};
use super::pattern::{Field, Format, fields};
use super::zone::Zone;

/// A part of a predefined format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IsoPart {
    /// `:ss` with the fraction, trimming the given trailing zeros; optional when parsing.
    Seconds(&'static str),
    /// The offset with a separator and a name for UTC; local dates have none.
    Offset(&'static str, &'static str),
    /// `[Europe/Paris]`, if there is a region.
    Region,
}

/// Returns the formatter that a constant names.
pub(super) fn formatter(name: &str) -> Option<Format> {
    use IsoPart::{Offset, Region, Seconds};
    const DATE_TIME: &str = "yyyy-MM-dd'T'HH:mm";
    const SECONDS: IsoPart = Seconds("0");
    const OFFSET: IsoPart = Offset(":", "Z");
    let (pattern, parts): (_, &[IsoPart]) = match name {
        "BASIC_ISO_DATE" => ("yyyyMMdd", &[Offset("", "Z")]),
        "ISO_LOCAL_DATE" => ("yyyy-MM-dd", &[]),
        "ISO_DATE" | "ISO_OFFSET_DATE" => ("yyyy-MM-dd", &[OFFSET]),
        "ISO_LOCAL_TIME" => ("HH:mm", &[SECONDS]),
        "ISO_TIME" | "ISO_OFFSET_TIME" => ("HH:mm", &[SECONDS, OFFSET]),
        "ISO_LOCAL_DATE_TIME" => (DATE_TIME, &[SECONDS]),
        "ISO_OFFSET_DATE_TIME" => (DATE_TIME, &[SECONDS, OFFSET]),
        "ISO_DATE_TIME" | "ISO_ZONED_DATE_TIME" => (DATE_TIME, &[SECONDS, OFFSET, Region]),
        "ISO_INSTANT" => (DATE_TIME, &[Seconds("000"), OFFSET]),
        "RFC_1123_DATE_TIME" => ("EEE, d MMM yyyy HH:mm:ss ", &[Offset("", "GMT")]),
        _ => return None,
    };
    let mut fields = fields(pattern).ok()?;
    fields.extend(parts.iter().copied().map(Field::Iso));
    let zone = (name == "ISO_INSTANT").then_some(Zone::UTC);
    Some(Format::predefined(name, fields, zone))
}

impl IsoPart {
    pub(super) fn write(self, moment: &Moment) -> String {
        let civil = &moment.civil;
        match self {
            Self::Seconds(zeros) => format!(
                ":{:02}{}",
                civil.second(),
                fraction(civil.subsec_nanosecond(), zeros)
            ),
            Self::Offset(..) if moment.is_local() => String::new(),
            Self::Offset(separator, utc) => format_offset(moment.offset, separator, utc),
            Self::Region => moment.region_suffix(),
        }
    }

    /// Reads the part, if it is there, into `moment`, and returns the rest of the text.
    pub(super) fn read<'s>(self, text: &'s str, moment: &mut Moment) -> Option<&'s str> {
        match self {
            Self::Seconds(_) if text.starts_with(':') => {
                let (seconds, rest) =
                    text.split_at(text.find(['Z', '+', '-']).unwrap_or(text.len()));
                let time: jiff::civil::Time = format!("00:00{seconds}").parse().ok()?;
                let with = moment.civil.with().second(time.second());
                moment.civil = with
                    .subsec_nanosecond(time.subsec_nanosecond())
                    .build()
                    .ok()?;
                Some(rest)
            }
            Self::Offset(..) if !text.is_empty() => {
                let (offset, rest) = text.split_at(text.find('[').unwrap_or(text.len()));
                moment.offset = parse_offset(offset)?;
                Some(rest)
            }
            Self::Region if text.starts_with('[') => {
                let (region, rest) = text[1..].split_once(']')?;
                *moment = moment
                    .in_zone(moment.kind, &Zone::parse(region).ok()?)
                    .ok()?;
                Some(rest)
            }
            _ => Some(text),
        }
    }
}
