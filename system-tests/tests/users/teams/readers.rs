//! What a viewer's token learns about secrets, and the consent that opening an API needs.

use crate::users::caller::{Caller, api, start};

fn with_secret(secret: &str) -> String {
    let header = format!("{{name: Authorization, value: {secret}}}");
    let step = format!("{{policy: transform-headers, configuration: {{addHeaders: [{header}]}}}}");
    api(
        "pay",
        &format!("  flows: [{{name: all, request: [{step}]}}]\n"),
    )
}

#[test]
fn only_an_editor_reads_a_secret() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let viewer = admin.token("viewer", "--role viewer")?;
    admin.apply(&with_secret("first-hush"), "--deploy")?;
    admin.apply(&with_secret("second-hush"), "")?;
    assert!(admin.ok("export pay")?.contains("second-hush"));
    let guess = system.write("guess.yaml", &with_secret("third-hush"))?;
    for (caller, line) in [
        (&viewer, "export pay".to_owned()),
        (&viewer, "describe api pay".to_owned()),
        (&viewer, "export pay --format gravitee".to_owned()),
        (&viewer, format!("diff --live -f {guess}")),
        (&admin, "compare pay --from 1".to_owned()),
        (&admin, format!("diff -f {guess} --format markdown")),
    ] {
        let printed = caller.ok(&line)?;
        assert!(
            printed.contains("hidden secret") && !printed.contains("hush"),
            "{line}: {printed}"
        );
    }
    assert!(
        !viewer
            .ok(&format!("diff -f {guess}"))?
            .contains("hidden secret")
    );
    admin.fails(&admin.apply_line(&viewer.ok("export pay")?)?, "the mask")
}

#[test]
fn a_reader_cannot_promote_secrets_into_an_environment_of_their_own() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    admin.ok("environment create sandbox")?;
    admin.apply(&with_secret("hush"), "--deploy")?;
    let roles = [
        "--api pay --role REVIEWER",
        "--in-environment --role API_PUBLISHER --env sandbox",
    ];
    let ada = admin.user("ada", &roles)?;
    for option in ["", "--dry-run"] {
        let line = format!("promote pay --to sandbox {option}");
        ada.fails(&line, "API_DEFINITION[U]")?;
    }
    Ok(())
}

#[test]
fn every_command_needs_consent_to_open_an_api() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let open = api("pay", "").replace("api-key", "key-less");
    admin.apply(&open, "--deploy")?;
    admin.apply(&api("pay", ""), "--deploy")?;
    admin.fails("rollback pay --to 1", "--allow-breaking")?;
    admin.fails(&admin.apply_line(&open)?, "--allow-breaking")?;
    admin.apply(&open, "--allow-breaking")?;
    admin.fails("deploy pay -o json", "--allow-breaking")?;
    admin.ok("rollback pay --to 1 --allow-breaking")?;
    Ok(())
}
