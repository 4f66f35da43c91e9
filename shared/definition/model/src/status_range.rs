//! HTTP statuses as alerts and dashboards list them.

use std::fmt;

use crate::read::JsonCursor;

const ITEMS_MAX: usize = 20;

/// One status, such as `429`, or a class, such as `5xx`. Both ends are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StatusRange {
    /// The lowest status.
    pub min: u32,
    /// The highest status.
    pub max: u32,
}

impl StatusRange {
    /// Whether it includes `status`.
    #[must_use]
    pub fn contains(self, status: u32) -> bool {
        (self.min..=self.max).contains(&status)
    }

    fn parse(text: &str) -> Option<Self> {
        let (min, width) = match text.to_ascii_lowercase().strip_suffix("xx") {
            Some(class) => (u32::from(class.parse::<u8>().ok()?) * 100, 99),
            None => (text.parse().ok()?, 0),
        };
        (text.len() == 3 && (100..600).contains(&min)).then(|| Self {
            min,
            max: min + width,
        })
    }

    /// Reads the list field `statuses`.
    pub(crate) fn read_list(at: &JsonCursor<'_>) -> Vec<Self> {
        let read = |item: &JsonCursor<'_>| {
            let range = match item.value().as_str() {
                Some(text) => Self::parse(text),
                None => Self::parse(&item.value().to_string()),
            };
            if range.is_none() {
                item.fail("a status from 100 to 599, or a class such as 5xx");
            }
            range
        };
        let items = at.list("statuses", ITEMS_MAX);
        items.iter().filter_map(read).collect()
    }
}

impl fmt::Display for StatusRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.min == self.max {
            write!(f, "{}", self.min)
        } else {
            write!(f, "{}xx", self.min / 100)
        }
    }
}
