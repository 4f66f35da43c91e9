//! What cannot be read or run stays closed, stops nothing else, and arrives with a later run.

use std::process::Stdio;

use anyhow::Context as _;
use serde_json::json;
use tidegate_testkit::{
    TEST_TIMEOUT, eventually,
    gravitee::{ApiKind, ApiState},
};

use super::{
    access::compare_keys,
    fixture::{Migration, Report},
};

#[test]
#[ignore = "migrates a whole installation: make peers"]
fn failures_open_nothing_and_delete_nothing() -> anyhow::Result<()> {
    let migration = Migration::start()?;
    migration.gravitee.edit(|model| {
        model.has_groovy_flow = true;
        model.apis[6].draft.has_groovy_step = true;
        model.apis[6].deploy();
        model.apis[11].kind = ApiKind::Federated;
    });
    // The command does not retry this status.
    let export = format!("/{}/pages", migration.gravitee.model().apis[7].id);
    migration.gravitee.fail(&export, 403, usize::MAX);
    kill_a_run(&migration)?;
    run_with_closed(&migration, &(0..12).collect::<Vec<_>>())
        .context("with Groovy in the organisation's flow")?;

    migration
        .gravitee
        .edit(|model| model.has_groovy_flow = false);
    let closed = [0, 1, 6, 7, 11];
    let report = run_with_closed(&migration, &closed).context("with some bad APIs")?;
    for (index, api) in migration.gravitee.model().apis.iter().enumerate() {
        let entry = report.entry(&api.id);
        assert_eq!(
            report.is_left_behind(&api.id),
            closed.contains(&index),
            "{entry:#}"
        );
    }

    migration.gravitee.fail(&export, 503, 1);
    migration.gravitee.edit(|model| {
        model.apis[6].draft.has_groovy_step = false;
        model.apis[6].deploy();
        model.apis[11].state = ApiState::Deleted;
    });
    migration.run(&[], 0)?;
    compare_keys(&migration, &migration.gravitee.model()).context("after the corrections")?;
    fail_lists(&migration)
}

/// Kills the command once it has stored an API.
fn kill_a_run(migration: &Migration) -> anyhow::Result<()> {
    let mut child = migration
        .command(&[])
        .env_remove("GRAVITEE_ENCRYPTION_SECRET")
        .stdout(Stdio::null())
        .spawn()?;
    let started = eventually("the first API", TEST_TIMEOUT, || {
        Ok(child.try_wait()?.is_some() || migration.system.json(&["get", "api"])? != json!([]))
    });
    child.kill()?;
    child.wait()?;
    started
}

/// Runs without the encryption secret, and checks that all APIs but the `closed` ones work as in Gravitee.
fn run_with_closed(migration: &Migration, closed: &[usize]) -> anyhow::Result<Report> {
    let mut command = migration.command(&[]);
    command.env_remove("GRAVITEE_ENCRYPTION_SECRET");
    let report = Report::of(&mut command, &migration.gravitee, 1)?;
    let mut expected = migration.gravitee.model();
    for &index in closed {
        expected.apis[index].state = ApiState::Stopped;
    }
    compare_keys(migration, &expected)?;
    Ok(report)
}

/// An object that is missing from a failed list was not deleted.
fn fail_lists(migration: &Migration) -> anyhow::Result<()> {
    let (gravitee, before) = (&migration.gravitee, migration.last_audit_record()?);
    let subscriptions = format!("/{}/subscriptions", gravitee.model().apis[0].id);
    for lists in [
        ["/apis", "/_paged", "/users"],
        ["/api-keys", "/_paged", subscriptions.as_str()],
    ] {
        for list in lists {
            gravitee.fail(list, 403, usize::MAX);
        }
        migration.run(&["--yes"], 1)?;
        assert_eq!(migration.last_audit_record()?, before, "{lists:?}");
        for list in lists {
            gravitee.fail(list, 403, 0);
        }
    }
    Ok(())
}
