//! The files of rollups: `rollups-DATE.sqlite`, and `rollups-DATE-fine.sqlite` with the short
//! periods, which are most of the size and are deleted after a day.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
};

use super::connection;
use crate::{
    range::{self, COARSE_MS, FINE_AGE_MS, PERIODS_MS},
    schema::{DAY_MS, HOUR_MS},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RollupFile {
    /// The start of its day.
    pub day_ms: u64,
    pub is_fine: bool,
}

impl RollupFile {
    /// Returns both files of the day of `time_ms`.
    pub(super) fn of_day(time_ms: u64) -> [Self; 2] {
        let day_ms = time_ms - time_ms % DAY_MS;
        [true, false].map(|is_fine| Self { day_ms, is_fine })
    }

    pub(super) fn path(self, folder: &Path) -> PathBuf {
        let suffix = if self.is_fine { "-fine" } else { "" };
        folder.join(format!(
            "rollups-{}{suffix}.sqlite",
            range::date(self.day_ms)
        ))
    }

    pub(super) fn periods_ms(self) -> impl Iterator<Item = u64> {
        let periods = PERIODS_MS.into_iter();
        periods.filter(move |period| (*period < COARSE_MS) == self.is_fine)
    }

    /// Returns whether no query needs its short periods, even on a node whose clock is behind.
    pub(super) fn is_superseded(self, now_ms: u64) -> bool {
        self.is_fine && self.day_ms + DAY_MS + FINE_AGE_MS + HOUR_MS < now_ms
    }
}

/// Returns the starts of the days that have files.
pub(super) fn days(folder: &Path) -> io::Result<BTreeSet<u64>> {
    let names = connection::list(folder, "rollups-")?;
    let dates = names.iter().map(|name| name.trim_end_matches("-fine"));
    Ok(dates.filter_map(range::parse_date).collect())
}
