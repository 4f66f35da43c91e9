//! Applications that Gravitee archives between two runs.

use anyhow::Context as _;

use super::fixture::Migration;
use crate::{media::files::V1, rest::client::Rest};

#[test]
#[ignore = "migrates a whole installation: make peers"]
fn a_former_owner_cannot_reactivate_an_archived_application() -> anyhow::Result<()> {
    let migration = Migration::start()?;
    let (report, model) = (migration.run(&[], 0)?, migration.gravitee.model());
    let (system, id) = (&migration.system, &model.applications[4].id);
    let token = system.json(&[
        "token",
        "create",
        "owner",
        "--user",
        report.name(&model.users[4].id),
    ])?;
    let owner = Rest::with_token(system, token["secret"].as_str().context("a token")?);
    let (admin, path) = (Rest::admin(system)?, format!("{V1}/applications/{id}"));
    let update = |rest: &Rest<'_>| {
        rest.send(
            "PUT",
            &path,
            &["Content-Type: application/json"],
            Some(b"{}".as_slice()),
        )
    };
    assert_eq!(update(&owner)?.status, 200);

    migration
        .gravitee
        .edit(|model| model.applications[4].status = "ARCHIVED");
    // In the first of these runs, only the list shows its status.
    for (failures, code) in [(1, 1), (0, 0)] {
        migration.gravitee.fail(id, 403, failures);
        migration.run(&[], code)?;
        assert_ne!(update(&owner)?.status, 200);
    }
    check_lists(&admin, id, true)?;
    assert_eq!(update(&admin)?.json(200)?["status"], "ACTIVE");
    check_lists(&admin, id, false)
}

fn check_lists(admin: &Rest<'_>, id: &str, is_archived: bool) -> anyhow::Result<()> {
    let list = |query: &str| admin.send("GET", &format!("{V1}/applications{query}"), &[], None);
    for (query, expected) in [
        ("", !is_archived),
        ("?status=ARCHIVED", is_archived),
        ("/_paged?size=50&status=ACTIVE", !is_archived),
        ("/_paged?status=archived", is_archived),
    ] {
        let listed = list(query)?.json(200)?.to_string();
        assert_eq!(listed.contains(id), expected, "{query}");
    }
    assert_eq!(list("?status=gone")?.status, 400);
    Ok(())
}
