//! Sums the rollups that match a query.

use std::{
    collections::{BTreeSet, HashMap},
    ops::Range,
    path::Path,
    time::Instant,
};

use rusqlite::{Connection, Row, params_from_iter, types::ValueRef};
use tidegate_proto::analytics::v1::{Cell, Dimension, Measures, RollupQuery};
use tidegate_telemetry::clock::now_ms;
use tidegate_wire::analytics::{measures, measures::SUM_NAMES};

use super::{
    connection, histogram,
    rollup_files::{self, RollupFile},
    rollup_tables::{Columns, RollupTable},
    sql::{self, Clause},
};
use crate::{
    StoreError, condition,
    range::{self, PERIODS_MS},
    schema::{self, DAY_MS},
    store::CELLS_MAX,
};

/// The shortest period that is kept for longer than a day.
const COARSE_PERIOD_MS: u64 = 15 * 60 * 1000;

pub(super) fn aggregate(
    folder: &Path,
    query: &RollupQuery,
    deadline: Instant,
) -> Result<Vec<Cell>, StoreError> {
    let resolution_ms = schema::resolution_ms(query.table());
    let periods: Vec<_> = PERIODS_MS
        .into_iter()
        .filter(|period| *period >= resolution_ms && query.interval_ms.is_multiple_of(*period))
        .collect();
    let clause = Clause::of(&condition::of_rollups(query));
    let cuts = cuts(query, &periods);
    let mut sums = Sums::new(query);
    let days = rollup_files::days(folder).map_err(|error| StoreError::in_file(folder, &error))?;
    for file in days.into_iter().flat_map(RollupFile::of_day) {
        let (from_ms, to_ms) = (
            query.from_ms.max(file.day_ms),
            query.to_ms.min(file.day_ms + DAY_MS),
        );
        let inner = cuts
            .iter()
            .copied()
            .filter(|cut| (from_ms..to_ms).contains(cut));
        let ends: Vec<_> = [from_ms].into_iter().chain(inner).chain([to_ms]).collect();
        let ranges = ends.iter().zip(ends.iter().skip(1));
        let mut parts: Vec<_> = ranges
            .flat_map(|(from, to)| range::cover(*from, *to, &periods))
            .collect();
        parts.retain(|(period, ..)| file.periods_ms().any(|stored| stored == *period));
        if !parts.is_empty() {
            connection::read(&file.path(folder), deadline, |connection| {
                let table = RollupTable::for_query(query, file);
                for table in Columns::ALL.map(|columns| table.with(columns)) {
                    if table.is_lazy() && !connection.table_exists(None, table.name().as_str())? {
                        continue;
                    }
                    for part in &parts {
                        sums.read(connection, table, &clause, *part)?;
                    }
                }
                Ok(())
            })?;
        }
    }
    sums.into_cells()
}

/// Returns the times that no period of a query should span. A period that begins before an ID was used again is left
/// out, so it should be a short one.
fn cuts(query: &RollupQuery, periods: &[u64]) -> BTreeSet<u64> {
    let created = query.filter.iter().flat_map(|filter| {
        filter
            .api_created_ms
            .values()
            .chain(filter.application_created_ms.values())
    });
    let cut = |time_ms: &u64| {
        let is_recent = now_ms().saturating_sub(*time_ms) < DAY_MS;
        let stored = periods
            .iter()
            .filter(|period| is_recent || **period >= COARSE_PERIOD_MS);
        time_ms.checked_next_multiple_of(*stored.min()?)
    };
    created.filter_map(cut).collect()
}

/// The sums so far. They are added here, because SQLite would sort the rows to group them.
struct Sums<'a> {
    query: &'a RollupQuery,
    /// The index of each group, by its stored value.
    texts: HashMap<String, u64>,
    /// By bucket and group, which is a status or an index of `texts`.
    cells: HashMap<(u64, u64), Measures>,
}

impl<'a> Sums<'a> {
    fn new(query: &'a RollupQuery) -> Self {
        Self {
            query,
            texts: HashMap::new(),
            cells: HashMap::new(),
        }
    }

    fn read(
        &mut self,
        connection: &Connection,
        table: RollupTable,
        clause: &Clause,
        (period_ms, from_ms, to_ms): (u64, u64, u64),
    ) -> rusqlite::Result<()> {
        let sums = table.sums();
        let group = match self.query.group_by() {
            Dimension::Unspecified => "NULL",
            dimension => schema::column(dimension),
        };
        // With the times as a list SQLite seeks each API, and does not scan the rows of all.
        let mut select = connection.prepare_cached(&format!(
            "SELECT time_ms, {group}, {}, {} FROM {}
             WHERE period_ms = ? AND time_ms IN (SELECT value FROM json_each(?)) AND {}",
            sums.join(", "),
            if self.query.with_histograms && table.columns != Columns::Kafka {
                "histogram"
            } else {
                "NULL"
            },
            table.name(),
            clause.text,
        ))?;
        let times: Vec<_> = (from_ms / period_ms..to_ms / period_ms)
            .map(|index| index * period_ms)
            .collect();
        let range = [
            sql::number(period_ms),
            serde_json::json!(times).to_string().into(),
        ];
        let mut rows = select.query(params_from_iter(range.iter().chain(&clause.parameters)))?;
        while let Some(row) = rows.next()?
            && self.cells.len() <= CELLS_MAX
        {
            self.add(row, table.positions())?;
        }
        Ok(())
    }

    fn add(&mut self, row: &Row<'_>, positions: Range<usize>) -> rusqlite::Result<()> {
        let sum_count = positions.len();
        let number = |index| row.get::<_, i64>(index).map(i64::unsigned_abs);
        let time_ms = number(0)?;
        let offset_ms = time_ms.checked_rem(self.query.interval_ms);
        let group = match row.get_ref(1)? {
            ValueRef::Integer(status) => status.unsigned_abs(),
            value => self.index(value.as_str().unwrap_or_default()),
        };
        let bucket_ms = offset_ms.map_or(0, |offset| time_ms - offset);
        let total = self.cells.entry((bucket_ms, group)).or_default();
        let mut sums = [0; SUM_NAMES.len()];
        for (index, sum) in sums[positions].iter_mut().enumerate() {
            *sum = number(2 + index)?;
        }
        measures::add_sums(total, sums);
        histogram::add(
            total,
            row.get_ref(2 + sum_count)?.as_blob().unwrap_or_default(),
        );
        Ok(())
    }

    fn index(&mut self, text: &str) -> u64 {
        let next = self.texts.len() as u64;
        self.texts.get(text).copied().unwrap_or_else(|| {
            self.texts.insert(text.to_owned(), next);
            next
        })
    }

    fn into_cells(self) -> Result<Vec<Cell>, StoreError> {
        if self.cells.len() > CELLS_MAX {
            return Err(StoreError::TooExpensive);
        }
        let texts: HashMap<_, _> = self
            .texts
            .into_iter()
            .map(|(text, at)| (at, text))
            .collect();
        let cells = self
            .cells
            .into_iter()
            .map(|((time_ms, group), total)| Cell {
                key: match texts.get(&group) {
                    Some(text) => text.clone(),
                    None => schema::status_key(self.query.group_by(), group),
                },
                time_ms,
                measures: Some(total),
            });
        Ok(cells.collect())
    }
}
