//! Later runs bring Gravitee's changes, and keep what was done here.

use anyhow::Context as _;
use tidegate_testkit::gravitee::{ApiState, Audience, Listing, Owner, PAST_MS};

use super::{
    access::{compare_keys, compare_users},
    fixture::{Migration, fails},
};

#[test]
#[ignore = "migrates a whole installation: make peers"]
fn changes_and_revocations_arrive_and_edits_stay() -> anyhow::Result<()> {
    let migration = Migration::start()?;
    migration.run(&[], 0)?;
    lose_the_secret(&migration)?;
    change_there(&migration).context("after changes in Gravitee")?;
    change_both(&migration).context("after changes on both sides")?;
    stop_everything(&migration).context("after Gravitee has stopped its APIs")
}

fn lose_the_secret(migration: &Migration) -> anyhow::Result<()> {
    const SECRET: &str = "GRAVITEE_ENCRYPTION_SECRET";
    let (before, mut command) = (
        migration.last_audit_record()?,
        migration.command(&["--yes"]),
    );
    fails(command.env_remove(SECRET), "missing or wrong")?;
    fails(command.env(SECRET, "x".repeat(32)), "missing or wrong")?;
    assert_eq!(migration.last_audit_record()?, before);
    Ok(())
}

fn change_there(migration: &Migration) -> anyhow::Result<()> {
    migration.gravitee.edit(|model| {
        model.add_application();
        model.apis[0].subscriptions[1].keys[0].is_revoked = true;
        model.apis[0].pages[0].audience = Audience::Unpublished;
        model.apis[0].team.members.clear();
        model.apis[1].draft.revision = 7;
        model.apis[1].draft.plans[0].excluded_groups.push(1);
        model.apis[1].deploy();
        model.apis[2].subscriptions[1].keys[0].expires_ms = Some(PAST_MS + 1000);
        model.apis[3].subscriptions[0].status = "ACCEPTED";
        model.apis[3].listing = Listing::Private;
        model.apis[4].state = ApiState::Started;
        model.apis[5].team.owner = Some(Owner::User(7));
        model.apis[6].subscriptions[0].status = "CLOSED";
        model.apis[7].state = ApiState::Stopped;
        model.apis[9].state = ApiState::Deleted;
        model.groups[0].members[0].api_role = "USER";
        let moved = model.groups[0].members.remove(1);
        model.groups[1].members.push(moved);
        model.users[8].status = "REJECTED";
        model.users[9].status = "ACTIVE";
    });
    let (report, model) = (migration.run(&[], 0)?, migration.gravitee.model());
    report.assert_outcome(&model.applications[16].id, "created");
    report.assert_outcome(&model.apis[1].id, "updated");
    report.assert_outcome(&model.apis[9].id, "removed");
    assert_eq!(report.entry(&model.apis[7].id)["stopped"], true);
    compare_keys(migration, &model)?;
    compare_users(migration, &report)
}

fn change_both(migration: &Migration) -> anyhow::Result<()> {
    let (system, mut expected) = (&migration.system, migration.gravitee.model());
    let (edited, deleted) = (expected.apis[0].id.clone(), expected.apis[11].id.clone());
    system.ok(&["unpublish", &edited])?;
    system.ok(&["delete", "api", &deleted, "--close-plans", "--yes"])?;
    expected.apis[11].state = ApiState::Deleted;
    let revoked_here = &mut expected.apis[1].subscriptions[0].keys[0];
    system.ok(&["key", "revoke", &revoked_here.value, "--yes"])?;
    revoked_here.is_revoked = true;
    let revoked_there = &mut expected.apis[0].subscriptions[0];
    system.ok(&[
        "subscription",
        "update",
        &revoked_there.id,
        "--ending-at",
        "2090-01-01T00:00:00Z",
    ])?;
    revoked_there.keys[0].is_revoked = true;

    migration.gravitee.edit(|model| {
        model.apis[0].subscriptions[0].keys[0].is_revoked = true;
        model.apis[0].draft.revision = 8;
        model.apis[0].deploy();
    });
    let report = migration.run(&[], 1)?;
    report.assert_outcome(&edited, "edited-here");
    report.assert_outcome(&deleted, "deleted-here");
    assert!(report.is_left_behind(&edited));
    compare_keys(migration, &expected)?;

    let subscription = &expected.apis[0].subscriptions[0].id;
    let flags = ["--overwrite", "Service 0", "--overwrite", subscription];
    migration.run(&flags, 0)?.assert_outcome(&edited, "updated");
    expected.apis[0].draft.revision = 8;
    expected.apis[0].deploy();
    compare_keys(migration, &expected).context("after --overwrite")
}

/// An owner who has moved the traffic is likely to do this.
fn stop_everything(migration: &Migration) -> anyhow::Result<()> {
    migration.gravitee.edit(|model| {
        for api in model
            .apis
            .iter_mut()
            .filter(|api| api.state == ApiState::Started)
        {
            api.state = ApiState::Stopped;
        }
    });
    let before = migration.last_audit_record()?;
    fails(&mut migration.command(&[]), "--yes")?;
    assert_eq!(migration.last_audit_record()?, before);
    migration.run(&["--yes"], 0)?;
    compare_keys(migration, &migration.gravitee.model())
}
