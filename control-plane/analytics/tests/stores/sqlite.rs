//! The embedded store.

use std::{collections::BTreeSet, fs, path::Path, sync::Arc, time::Duration};

use tidegate_control_analytics::{Retention, Sqlite, Store, StoreError};
use tidegate_proto::{
    admin::v1::QueryAnalyticsRequest,
    analytics::v1::{Dimension, EdgeBatch},
};
use tidegate_telemetry::clock::now_ms;
use tidegate_wire::analytics::measures::SUM_NAMES;

use crate::{
    suite,
    traffic::{self, DAY_MS, HOUR_MS, RETENTION, all_logs, in_environment_one},
};

fn open(folder: &Path, retention: Retention) -> Arc<dyn Store> {
    Arc::new(Sqlite::open(folder, retention, 0))
}

async fn write(store: &dyn Store, batches: &[EdgeBatch]) {
    for batch in batches {
        store.write(batch.clone()).await.unwrap();
    }
}

/// Returns the numbers of requests and of records in the environment `one`.
async fn counts(store: &Arc<dyn Store>) -> (u32, u32) {
    let request = QueryAnalyticsRequest {
        from_ms: now_ms() - 20 * DAY_MS,
        ..QueryAnalyticsRequest::default()
    };
    let total = suite::report(store, "one", &request).await.total.unwrap();
    (
        total.requests.try_into().unwrap(),
        store.search(all_logs()).await.unwrap().count,
    )
}

fn files(folder: &Path, prefix: &str) -> Vec<String> {
    let names = fs::read_dir(folder).unwrap();
    let names = names.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut names: Vec<_> = names
        .filter(|name| name.starts_with(prefix) && name.ends_with(".sqlite"))
        .collect();
    names.sort();
    names
}

#[tokio::test]
async fn passes_the_suite() {
    let folder = tempfile::tempdir().unwrap();
    suite::run(open(folder.path(), RETENTION), || {}).await;
    assert!(!files(folder.path(), "logs-").is_empty());
    assert!(
        files(folder.path(), "rollups-").len() < 8,
        "old short periods are kept"
    );
}

#[tokio::test]
async fn batches_count_once_across_segments_restarts_and_partial_writes() {
    let folder = tempfile::tempdir().unwrap();
    let requests = traffic::requests(200, now_ms() - 5 * DAY_MS, now_ms());
    let (batches, expected) = (
        traffic::batches(&requests, 40),
        in_environment_one(&requests),
    );
    // As if the node had crashed after the records were written, and before the counts.
    let mut partial = batches.clone();
    for batch in partial
        .iter_mut()
        .step_by(2)
        .filter_map(|one| one.batch.as_mut())
    {
        batch.rollups.clear();
    }
    write(&*open(folder.path(), RETENTION), &partial).await;
    assert!(files(folder.path(), "logs-").len() > 1);
    let store = open(folder.path(), RETENTION);
    write(&*store, &batches).await;
    assert_eq!(counts(&store).await, (expected, expected));
}

#[tokio::test]
async fn retention_deletes_by_age_and_then_by_size() {
    let folder = tempfile::tempdir().unwrap();
    let old = traffic::requests(60, now_ms() - 6 * DAY_MS, now_ms() - 4 * DAY_MS);
    write(
        &*open(folder.path(), RETENTION),
        &traffic::batches(&old, 100),
    )
    .await;
    let logs = Duration::from_secs(86_400);
    let store = open(folder.path(), Retention { logs, ..RETENTION });
    store.write(EdgeBatch::default()).await.unwrap();
    assert_eq!(counts(&store).await, (in_environment_one(&old), 0));

    // Without the write-ahead logs, which SQLite may delete at any time after the store is dropped.
    let kept = files(folder.path(), "rollups-");
    let size = |name| fs::metadata(folder.path().join(name)).unwrap().len();
    let bytes_max: u64 = kept.iter().map(size).sum();
    drop(store);
    let store = open(
        folder.path(),
        Retention {
            bytes_max: bytes_max - 1,
            ..RETENTION
        },
    );
    store.write(EdgeBatch::default()).await.unwrap();
    let left = files(folder.path(), "rollups-");
    assert!(
        store.bytes() < bytes_max && kept.ends_with(&left),
        "{kept:?} {left:?}"
    );
    drop(store);
    let status = open(folder.path(), RETENTION).status().await.unwrap();
    assert!(
        status.rollups_evicted_ms > now_ms() - 6 * DAY_MS,
        "{status:?}"
    );
}

#[tokio::test]
async fn full_disk_rejects_batches_and_still_serves_queries() {
    let folder = tempfile::tempdir().unwrap();
    let store: Arc<dyn Store> = Arc::new(Sqlite::open(folder.path(), RETENTION, u64::MAX));
    let batches = traffic::batches(&traffic::requests(5, now_ms() - HOUR_MS, now_ms()), 5);
    let error = store.write(batches[0].clone()).await.unwrap_err();
    assert!(
        matches!(&error, StoreError::Unavailable(why) if why.starts_with("the disk is nearly full")),
        "{error}"
    );
    assert!(
        store
            .status()
            .await
            .unwrap()
            .write_error
            .contains("the disk is nearly full")
    );
    assert_eq!(counts(&store).await, (0, 0));
}

#[tokio::test]
async fn damaged_file_is_named_and_new_records_go_to_another() {
    let folder = tempfile::tempdir().unwrap();
    let damaged = folder.path().join("logs-00000001.sqlite");
    fs::write(&damaged, [7; 8192]).unwrap();
    let store = open(folder.path(), RETENTION);
    let requests = traffic::requests(9, now_ms() - HOUR_MS, now_ms());
    write(&*store, &traffic::batches(&requests, 9)).await;
    let error = store.search(all_logs()).await.unwrap_err().to_string();
    assert!(error.contains("logs-00000001.sqlite"), "{error}");
    fs::remove_file(damaged).unwrap();
    let expected = in_environment_one(&requests);
    assert_eq!(counts(&store).await, (expected, expected));
}

/// Removes the columns that the second format has added.
fn convert_to_first_format(path: &Path) {
    let connection = rusqlite::Connection::open(path).unwrap();
    let select = |query: &str| -> Vec<String> {
        let mut statement = connection.prepare(query).unwrap();
        let rows = statement.query_map([], |row| row.get(0)).unwrap();
        rows.map(Result::unwrap).collect()
    };
    let added = [&["region", "trace_id"][..], &SUM_NAMES[10..]].concat();
    for table in select("SELECT name FROM sqlite_schema WHERE type = 'table'") {
        let mut columns = select(&format!("SELECT name FROM pragma_table_info('{table}')"));
        if !columns.iter().any(|column| column == "region") {
            continue;
        }
        columns.retain(|column| !added.contains(&column.as_str()));
        let columns = columns.join(", ");
        let statements = format!(
            "CREATE TABLE converted AS SELECT {columns} FROM {table};
             DROP TABLE {table}; ALTER TABLE converted RENAME TO {table}"
        );
        connection.execute_batch(&statements).unwrap();
    }
    connection.pragma_update(None, "user_version", 1).unwrap();
}

#[tokio::test]
async fn files_of_the_first_format_lose_nothing_in_their_migration() {
    let folder = tempfile::tempdir().unwrap();
    let formats = || {
        let format = |name: String| -> u32 {
            let connection = rusqlite::Connection::open(folder.path().join(name)).unwrap();
            connection
                .pragma_query_value(None, "user_version", |row| row.get(0))
                .unwrap()
        };
        files(folder.path(), "")
            .into_iter()
            .map(format)
            .collect::<BTreeSet<_>>()
    };
    let requests = traffic::requests(200, now_ms() - HOUR_MS, now_ms());
    let mut batches = traffic::batches(&requests, 10);
    let later: Vec<_> = batches
        .extract_if(.., |one| one.batch.as_ref().unwrap().sequence % 2 == 0)
        .collect();
    for edge_batch in &mut batches {
        edge_batch.batch.as_mut().unwrap().region.clear();
    }
    write(&*open(folder.path(), RETENTION), &batches).await;
    assert_eq!(formats(), [2].into());
    for name in files(folder.path(), "") {
        convert_to_first_format(&folder.path().join(name));
    }
    assert_eq!(formats(), [1].into());

    let store = open(folder.path(), RETENTION);
    store.status().await.unwrap();
    assert_eq!(formats(), [2].into());
    write(&*store, &[later.clone(), batches].concat()).await;
    let expected = in_environment_one(&requests);
    assert_eq!(counts(&store).await, (expected, expected));
    let request = QueryAnalyticsRequest {
        from_ms: now_ms() - DAY_MS,
        group_by: Dimension::Region.into(),
        ..QueryAnalyticsRequest::default()
    };
    let regions = suite::report(&store, "one", &request).await.groups;
    let with_region: u64 = regions
        .iter()
        .map(|group| group.total.unwrap().requests)
        .sum();
    let later = later.iter().filter(|one| one.environment == "one");
    assert_eq!(
        with_region,
        later
            .map(|one| one.batch.as_ref().unwrap().records.len() as u64)
            .sum::<u64>()
    );
}
