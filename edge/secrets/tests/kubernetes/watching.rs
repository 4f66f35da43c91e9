//! Changes, with and without the permission to watch.

use std::{fs, sync::Arc};

use tidegate_edge_secrets::{ProviderSettings, ReadError};
use tidegate_testkit::{TEST_TIMEOUT, eventually};

use crate::fixture::{ALL_VERBS, Fixture, expect, subscribe};

#[test]
fn updates_deletion_and_creation_arrive_without_polling() -> anyhow::Result<()> {
    let fixture = Fixture::new(ALL_VERBS, &[])?;
    fixture.create("db", "one")?;
    let store = fixture.store(fixture.settings())?;
    let secret = subscribe(&store, "db")?;
    expect(&secret, Ok("one"))?;
    // The read after the first list may find one update, but not both.
    for value in ["two", "three"] {
        fixture.update("db", value)?;
        expect(&secret, Ok(value))?;
    }
    fixture.delete("db")?;
    expect(&secret, Err(ReadError::NotFound))?;
    fixture.create("db", "four")?;
    expect(&secret, Ok("four"))
}

#[test]
fn a_role_with_resource_names_allows_watching_those_only() -> anyhow::Result<()> {
    let fixture = Fixture::new(ALL_VERBS, &["db"])?;
    fixture.create("db", "one")?;
    fixture.create("other", "one")?;
    let store = fixture.store(fixture.settings())?;
    let secret = subscribe(&store, "db")?;
    expect(&secret, Ok("one"))?;
    for value in ["two", "three"] {
        fixture.update("db", value)?;
        expect(&secret, Ok(value))?;
    }
    expect(&subscribe(&store, "other")?, Err(ReadError::Denied))
}

#[test]
fn get_alone_allows_polling_with_one_warning() -> anyhow::Result<()> {
    let log = tempfile::NamedTempFile::new()?;
    let logger = tracing_subscriber::fmt().with_writer(Arc::new(log.reopen()?));
    tracing::subscriber::set_global_default(logger.finish())?;
    let fixture = Fixture::new(&["get"], &[])?;
    let warnings = || -> anyhow::Result<usize> {
        let is_warning =
            |line: &&str| line.contains("only polling") && line.contains(&fixture.namespace);
        Ok(fs::read_to_string(&log)?.lines().filter(is_warning).count())
    };
    let store = fixture.store(ProviderSettings {
        poll_interval: Some("200ms".to_owned()),
        ..fixture.settings()
    })?;
    for name in ["db", "other"] {
        fixture.create(name, "one")?;
        let secret = subscribe(&store, name)?;
        expect(&secret, Ok("one"))?;
        fixture.update(name, "two")?;
        expect(&secret, Ok("two"))?;
    }
    eventually("the warning", TEST_TIMEOUT, || Ok(warnings()? > 0))?;
    assert_eq!(warnings()?, 1);
    Ok(())
}
