//! Tests of the access-log file.

use std::{
    fs,
    sync::{Arc, mpsc},
};

use serde_json::Value;
use tidegate_testkit::TEST_TIMEOUT;

use super::{AccessLog, AccessLogTarget, AccessRecord, backlog::LINES_MAX};

fn record(uri: &str) -> AccessRecord {
    AccessRecord {
        timestamp: 1_700_000_000_007,
        uri: uri.to_owned(),
        api_id: Some(Arc::from("api")),
        http_version: "HTTP/1.1",
        scheme: "http",
        status: 200,
        gateway: Arc::from("edge-1"),
        ..AccessRecord::default()
    }
}

fn lines(path: &std::path::Path) -> Vec<Value> {
    let text = fs::read_to_string(path).unwrap();
    text.lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

#[test]
fn a_record_is_one_json_line_with_a_millisecond_timestamp() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("access.log");
    let (log, writer) = AccessLog::start(AccessLogTarget::File(path.clone())).unwrap();
    log.record(&record("/a\n\"b\"")).unwrap();
    drop(log);
    writer.join();
    let lines = lines(&path);
    assert_eq!(lines.len(), 1);
    assert_eq!(lines[0]["timestamp"], "2023-11-14T22:13:20.007Z");
    assert_eq!(lines[0]["uri"], "/a\n\"b\"");
    assert_eq!(lines[0]["api-id"], "api");
    assert!(lines[0].get("plan-id").is_none());
}

#[test]
fn joining_waits_for_every_record() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("access.log");
    let (log, writer) = AccessLog::start(AccessLogTarget::File(path.clone())).unwrap();
    for number in 0..1000 {
        log.clone().record(&record(&format!("/{number}"))).unwrap();
    }
    drop(log);
    writer.join();
    assert_eq!(lines(&path).len(), 1000);
}

#[test]
fn writes_records_while_a_sender_is_held() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("access.log");
    let (log, writer) = AccessLog::start(AccessLogTarget::File(path.clone())).unwrap();
    log.record(&record("/last")).unwrap();
    writer.join_timeout(std::time::Duration::from_millis(100));
    let deadline = std::time::Instant::now() + TEST_TIMEOUT;
    while lines(&path).is_empty() && std::time::Instant::now() < deadline {
        std::thread::yield_now();
    }
    assert_eq!(lines(&path).len(), 1);
}

#[test]
fn a_rotated_file_is_opened_again() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("access.log");
    let moved = directory.path().join("access.log.1");
    let (log, writer) = AccessLog::start(AccessLogTarget::File(path.clone())).unwrap();
    fs::rename(&path, &moved).unwrap();
    log.record(&record("/before")).unwrap();
    let deadline = std::time::Instant::now() + TEST_TIMEOUT;
    while !path.exists() && std::time::Instant::now() < deadline {
        std::thread::yield_now();
    }
    log.record(&record("/after")).unwrap();
    drop(log);
    writer.join();
    assert_eq!(lines(&moved)[0]["uri"], "/before");
    assert_eq!(lines(&path)[0]["uri"], "/after");
}

#[test]
fn missing_directory_fails_start() {
    let path = std::path::PathBuf::from("/nonexistent/access.log");
    assert!(AccessLog::start(AccessLogTarget::File(path)).is_err());
}

#[test]
fn a_full_share_drops_only_the_records_of_its_api() {
    let (exported, lines) = mpsc::channel();
    let (resume, stalled) = mpsc::channel::<()>();
    let export = Box::new(move |_, line| {
        exported.send(line).unwrap();
        let _ = stalled.recv();
    });
    let (log, writer) = AccessLog::start_with(None, Some(export)).unwrap();
    log.record(&record("/first")).unwrap();
    lines.recv_timeout(TEST_TIMEOUT).unwrap();
    let share = LINES_MAX / 8 * 7;
    for number in 0..share {
        log.record(&record(&format!("/{number}"))).unwrap();
    }
    assert!(log.record(&record("/dropped")).is_err());
    let mut other = record(&format!("/{share}"));
    other.api_id = Some("quiet".into());
    log.record(&other).unwrap();
    drop((resume, log));
    writer.join();
    let uri = |line: String| serde_json::from_str::<Value>(&line).unwrap()["uri"].take();
    let expected = (0..=share).map(|number| Value::from(format!("/{number}")));
    assert!(lines.iter().map(uri).eq(expected));
}
