//! Users and members in files, the export of a whole environment, and its deletion.

use serde_json::json;

use super::{group, manifest};
use crate::users::caller::{Caller, api, start};

#[test]
fn a_member_added_by_hand_shows_in_the_diff_and_is_pruned() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let members = json!({"target": "api/pay", "members": [{"user": "Ada", "roles": ["PRIMARY_OWNER"]}, {"user": "bob"}]});
    let users = ["ada", "bob", "eve"].map(|name| {
        manifest(
            "User",
            name,
            &json!({"email": format!("{name}@example.org")}),
        )
    });
    // As an editor on Windows saves it.
    let text = format!(
        "\u{feff}{}---\n{}\n---\n{}\n",
        api("pay", ""),
        manifest("Members", "pay", &members),
        users.join("\n---\n")
    )
    .replace('\n', "\r\n");
    let file = system.write("access.yaml", &text)?;
    admin.ok(&format!("lint {file}"))?;
    admin.ok(&format!("apply -f {file} --managed-by git"))?;
    assert_eq!(
        admin.ok(&format!("diff -f {file}"))?.trim(),
        "no differences"
    );

    admin.ok("member add eve --api pay --role OWNER")?;
    assert!(
        admin
            .ok(&format!("diff -f {file}"))?
            .contains("-user:eve OWNER")
    );
    admin.ok(&format!("apply -f {file}"))?;
    assert_eq!(
        admin.members("pay")?,
        ["ada:PRIMARY_OWNER", "bob:USER", "eve:OWNER"]
    );
    admin.ok(&format!("apply -f {file} --managed-by git --prune"))?;
    assert_eq!(admin.members("pay")?, ["ada:PRIMARY_OWNER", "bob:USER"]);

    let stranger = admin.publisher("mallory")?;
    let own = manifest(
        "Members",
        "pay",
        &json!({"target": "api/pay", "members": [{"user": "mallory", "roles": ["OWNER"]}]}),
    );
    stranger.fails(&stranger.apply_line(&own)?, "that you are a member of")
}

#[test]
fn an_export_rebuilds_an_environment_on_a_new_cluster() -> anyhow::Result<()> {
    let (old, new) = (start()?, start()?);
    let admin = Caller::admin(&old)?;
    admin.ok("environment create prod")?;
    admin.ok("group create pay")?;
    admin.apply(&manifest("Role", "WRITER", &json!({"scope": "ENVIRONMENT", "permissions": {"API": "CR", "SHARED_POLICY_GROUP": "CRU"}})), "")?;
    let ada = admin.user(
        "ada",
        &[
            "--in-environment --role WRITER --env prod",
            "--group pay --role LEAD",
        ],
    )?;
    admin.ok("user link ada --subject 1234")?;
    ada.apply(&api("pay", ""), "--env prod")?;
    ada.apply(&group("Guard", "guard", "a"), "--env prod")?;
    ada.ok("member transfer group:pay --api pay --env prod")?;
    let hash = ada.ok(&format!(
        "media upload {} --api pay --env prod",
        old.write("terms.txt", "the terms")?
    ))?;
    let page = json!({"api": "pay", "type": "markdown", "content": "x", "attachedMedia": [{"hash": hash.trim(), "name": "terms.txt"}]});
    ada.apply(&manifest("Page", "terms", &page), "--env prod")?;
    admin.ok("environment update prod --review on")?;

    let export = |caller: &Caller<'_>| {
        let folder = caller.system.data_dir().join("export");
        let listed = caller.json(&format!("export --all {} --env prod", folder.display()))?;
        let read = |file: &serde_json::Value| {
            std::fs::read_to_string(folder.join(file.as_str().unwrap_or_default()))
        };
        let texts = listed["files"]
            .as_array()
            .into_iter()
            .flatten()
            .map(read)
            .collect::<Result<Vec<_>, _>>()?;
        anyhow::Ok((folder, listed["leftOut"].to_string(), texts))
    };
    let (folder, left_out, texts) = export(&admin)?;
    assert!(left_out.contains("subscriptions"), "{left_out}");
    let restored = Caller::admin(&new)?;
    restored.ok(&format!("apply -f {} --env prod", folder.display()))?;
    assert_eq!(export(&restored)?.2, texts);
    assert_eq!(
        restored.members("pay --env prod")?,
        ["ada:OWNER", "group:pay:PRIMARY_OWNER"]
    );
    assert_eq!(
        restored.json("get environment prod")?["requiresReview"],
        true
    );

    // The files give no one a role in another environment.
    restored.ok(&format!("apply -f {}", folder.display()))?;
    assert_eq!(restored.json("member list --in-environment")?, json!([]));
    Ok(())
}

#[test]
fn an_empty_environment_is_deleted_with_its_members() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    for settings in [None, Some("environment update test --review on")] {
        admin.ok("environment create test")?;
        settings.map(|line| admin.ok(line)).transpose()?;
        assert_eq!(
            admin.json("member list --in-environment --env test")?,
            json!([])
        );
        let ada = admin.user("ada", &["--in-environment --role ADMIN --env test"])?;
        ada.apply(&api("pay", ""), "--env test")?;
        let token = admin.json("token create --role edge --env test")?;
        admin.fails("environment delete test", "api \"pay\", join token")?;
        ada.ok("delete api pay --close-plans --env test")?;
        admin.ok(&format!(
            "token revoke {}",
            token["id"].as_str().unwrap_or_default()
        ))?;
        ada.fails("environment delete test", "ENVIRONMENT")?;
        admin.ok("environment delete test")?;
        assert_eq!(admin.column("environment list", "id")?, ["DEFAULT"]);
        admin.ok("user delete ada")?;
    }
    admin.fails("environment delete DEFAULT", "cannot be deleted")
}

#[test]
fn an_export_keeps_the_members_that_an_api_lists() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    admin.ok("user create ada --no-password")?;
    admin.ok("group create testers")?;
    let listed = "  members: [{sourceId: ada, role: OWNER}]\n  groups: [testers]\n";
    admin.apply(&api("pay", listed), "")?;
    let members = admin.members("pay")?;
    let folder = system.data_dir().join("export").display().to_string();
    admin.ok(&format!("export --all {folder}"))?;
    for path in [folder.clone(), format!("{folder}/apis")] {
        admin.ok(&format!("apply -f {path}"))?;
        assert_eq!(admin.members("pay")?, members, "{path}");
    }

    // One request moves the entries from the API to a `Members` manifest.
    let moved = system.write("moved.yaml", &api("pay", ""))?;
    admin.ok(&format!("apply -f {moved} -f {folder}/access"))?;
    assert_eq!(admin.members("pay")?, members);
    Ok(())
}
