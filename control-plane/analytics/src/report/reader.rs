//! Runs queries on this node's store and on those of other nodes, and merges the results.

use std::{collections::BTreeSet, sync::Arc};

use futures::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use tidegate_proto::{
    admin::v1::QueryAnalyticsResponse,
    analytics::v1::{Cell, LogPage, LogQuery, RollupQuery},
};

use crate::{
    ReportQuery, Store, StoreError,
    store::{keep_newest, merge_cells},
};

/// A result, and what it lacks.
#[derive(Debug, Clone, PartialEq)]
pub struct Partial<T> {
    pub value: T,
    /// In ascending order.
    pub missing_nodes: Vec<u64>,
    /// Of a search: the time before which matches may be deleted; 0 if none are.
    pub complete_from_ms: u64,
}

/// The queries of one call. A node that has failed one is left out of the following ones, so that
/// the call waits for it only once.
#[derive(Debug)]
pub(crate) struct Reader<'a> {
    /// By node.
    stores: &'a [(u64, Arc<dyn Store>)],
    missing: Mutex<BTreeSet<u64>>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(stores: &'a [(u64, Arc<dyn Store>)]) -> Self {
        let missing = Mutex::default();
        Self { stores, missing }
    }

    /// Returns the nodes that have not responded, in ascending order.
    pub(crate) fn into_missing(self) -> Vec<u64> {
        self.missing.into_inner().into_iter().collect()
    }

    pub(crate) async fn report(
        self,
        query: &ReportQuery,
    ) -> Result<QueryAnalyticsResponse, StoreError> {
        let report = query.run(&self).await?;
        Ok(QueryAnalyticsResponse {
            missing_nodes: self.into_missing(),
            ..report
        })
    }

    /// Returns cells ordered by group and then time.
    pub(crate) async fn aggregate(&self, query: RollupQuery) -> Result<Vec<Cell>, StoreError> {
        let results = self.ask(|store| store.aggregate(query.clone())).await?;
        Ok(merge_cells(results.into_iter().flatten()))
    }

    pub(crate) async fn search(&self, query: LogQuery) -> Result<LogPage, StoreError> {
        let mut merged = LogPage::default();
        for page in self.ask(|store| store.search(query.clone())).await? {
            merged.records.extend(page.records);
            merged.count = merged.count.saturating_add(page.count);
        }
        keep_newest(&mut merged.records, query.limit);
        merged.count = merged.count.min(query.count_limit);
        Ok(merged)
    }

    /// Fails if no store responds, or one finds the query too expensive.
    async fn ask<T>(
        &self,
        run: impl Fn(&'a dyn Store) -> BoxFuture<'a, Result<T, StoreError>>,
    ) -> Result<Vec<T>, StoreError> {
        let missing = self.missing.lock().clone();
        let (mut nodes, mut calls) = (Vec::new(), Vec::new());
        for (node, store) in self.stores {
            if !missing.contains(node) {
                nodes.push(*node);
                calls.push(run(&**store));
            }
        }
        let (mut results, mut failure) = (Vec::new(), None);
        for (node, result) in nodes.into_iter().zip(join_all(calls).await) {
            match result {
                Ok(result) => results.push(result),
                Err(StoreError::TooExpensive) => return Err(StoreError::TooExpensive),
                Err(error) => {
                    tracing::debug!(node, %error, "cannot query the analytics of a node");
                    self.missing.lock().insert(node);
                    failure.get_or_insert(error);
                }
            }
        }
        if results.is_empty() {
            let none = || StoreError::Unavailable("no node responds".to_owned());
            return Err(failure.unwrap_or_else(none));
        }
        Ok(results)
    }
}

impl ReportQuery {
    /// Runs it on a single store.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn run_on(
        &self,
        store: Arc<dyn Store>,
    ) -> Result<QueryAnalyticsResponse, StoreError> {
        Reader::new(&[(0, store)]).report(self).await
    }
}
