//! The tables in a file of rollups.
//!
//! The status multiplies the rows of long periods, and most queries do not ask for it. So these
//! periods are stored twice: by status, and in `NAME_total` as the sum over all statuses.
//!
//! Rows with the usage of LLM calls have more columns, and go to `NAME_llm` instead of `NAME`, so that other traffic
//! does not pay for these columns. A query reads both.
//!
//! The counts of Kafka requests and records go to `NAME_kafka`. The rest of their row stays in `NAME`.

use std::ops::Range;

use tidegate_proto::analytics::v1::{Dimension, Measures, RollupQuery, Table};
use tidegate_wire::analytics::measures::{self, KAFKA_SUMS, LLM_SUMS, SUM_NAMES};

use super::rollup_files::RollupFile;
use crate::schema::{self, TABLES};

/// The tables that have a `NAME_total`. In the others a key has few statuses.
const WITH_TOTAL: [Table; 4] = [Table::Api, Table::Edge, Table::Consumer, Table::Path];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RollupTable {
    pub table: Table,
    pub has_status: bool,
    pub columns: Columns,
}

/// The sums that a table has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Columns {
    Plain,
    Llm,
    Kafka,
}

impl Columns {
    pub(super) const ALL: [Self; 3] = [Self::Plain, Self::Llm, Self::Kafka];

    /// Returns those of the tables that a row is added to.
    pub(super) fn of(row: &Measures) -> impl Iterator<Item = Self> {
        let first = if measures::has_llm_usage(row) {
            Self::Llm
        } else {
            Self::Plain
        };
        [first].into_iter().chain(row.kafka.map(|_| Self::Kafka))
    }
}

impl RollupTable {
    /// Returns the tables that `file` is created with.
    pub(super) fn all(file: RollupFile) -> impl Iterator<Item = Self> {
        TABLES
            .into_iter()
            .flat_map(move |table| Self::of(table, file))
    }

    /// Returns the tables of `file` that a row of `table` is added to, the smallest first.
    pub(super) fn of(table: Table, file: RollupFile) -> impl Iterator<Item = Self> {
        let has_total = !file.is_fine && WITH_TOTAL.contains(&table);
        let both = [false, true].map(|has_status| Self {
            table,
            has_status,
            columns: Columns::Plain,
        });
        both.into_iter()
            .filter(move |one| one.has_status || has_total)
    }

    /// Returns the smallest table of `file` that serves `query`.
    pub(super) fn for_query(query: &RollupQuery, file: RollupFile) -> Self {
        let table = query.table();
        let needs_status = matches!(query.group_by(), Dimension::Status | Dimension::StatusClass)
            || query
                .filter
                .iter()
                .any(|filter| !filter.statuses.is_empty());
        let has_status = needs_status || Self::of(table, file).all(|one| one.has_status);
        Self {
            table,
            has_status,
            columns: Columns::Plain,
        }
    }

    pub(super) fn with(self, columns: Columns) -> Self {
        Self { columns, ..self }
    }

    /// Returns whether a file gets this table only with its first row.
    pub(super) fn is_lazy(self) -> bool {
        self.columns != Columns::Plain || !TABLES.contains(&self.table)
    }

    pub(super) fn sums(self) -> &'static [&'static str] {
        &SUM_NAMES[self.positions()]
    }

    /// Returns where its sums are in [`SUM_NAMES`].
    pub(super) fn positions(self) -> Range<usize> {
        match self.columns {
            Columns::Plain => 0..LLM_SUMS.start,
            Columns::Llm => 0..LLM_SUMS.end,
            Columns::Kafka => KAFKA_SUMS,
        }
    }

    pub(super) fn name(self) -> String {
        let suffix = if self.has_status { "" } else { "_total" };
        let columns = match self.columns {
            Columns::Plain => "",
            Columns::Llm => "_llm",
            Columns::Kafka => "_kafka",
        };
        format!("{}{suffix}{columns}", schema::name(self.table))
    }

    /// Time is before the dimensions, so that the rows that are being written share their pages.
    pub(super) fn key_columns(self) -> Vec<&'static str> {
        let dimensions = schema::dimensions(self.table).iter();
        let columns = ["period_ms", "time_ms", "environment", "api_id"].into_iter();
        let columns = columns.chain(dimensions.map(|one| schema::column(*one)));
        columns
            .chain(self.has_status.then_some("status"))
            .chain(["region"])
            .collect()
    }
}
