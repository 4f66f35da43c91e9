//! Who sees which page.

use serde_json::json;
use tonic::Code;

use super::inputs::{listed, page, request, shop};
use crate::{
    media::files::upload,
    portal::visitor::Visitor,
    users::{
        caller::{Caller, start},
        revocation::Watch,
    },
};

const PRICES: &str = "{openapi: 3.1.0, info: {title: Prices, version: '1'}}";

fn pages() -> String {
    let pages = [
        page("open", &json!({})),
        page("draft", &json!({"published": false})),
        page("login", &json!({"visibility": "private"})),
        page(
            "partners",
            &json!({"type": "folder", "access": {"groups": ["Partners"]}}),
        ),
        page(
            "partners-middle",
            &json!({"type": "folder", "parent": "partners"}),
        ),
        page(
            "prices",
            &json!({"parent": "partners-middle", "type": "openapi", "content": PRICES}),
        ),
        page("reviewers", &json!({"access": {"roles": ["reviewer"]}})),
        page(
            "roadmap",
            &json!({"access": {"groups": ["press", "rivals"], "exclude": true}}),
        ),
        page("welcome", &json!({"api": null})),
        page("welcome-draft", &json!({"api": null, "published": false})),
    ];
    pages.concat()
}

#[test]
fn access_is_checked_on_every_ancestor() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    for group in ["partners", "rivals", "press"] {
        admin.ok(&format!("group create {group}"))?;
    }
    admin.apply(&(shop("Blue") + &pages()), "")?;
    let misspelt = page(
        "typo",
        &json!({"access": {"groups": ["rivlas"], "exclude": true}}),
    );
    admin.fails(&admin.apply_line(&misspelt)?, "a group or role that exists")?;

    let partner = admin.user(
        "partner",
        &["--group partners", "--in-environment --role USER"],
    )?;
    let rival = admin.user("rival", &["--group rivals", "--api Shop --role USER"])?;
    let reviewer = admin.user("reviewer", &["--api Shop --role REVIEWER"])?;
    let owner = admin.user("owner", &["--group rivals", "--api Shop --role OWNER"])?;
    for (visitor, expected) in [
        (Visitor::anonymous(&system)?, "open"),
        (
            Visitor::of(&partner)?,
            "login open partners partners-middle prices roadmap",
        ),
        (Visitor::of(&rival)?, "login open"),
        (Visitor::of(&reviewer)?, "login open reviewers roadmap"),
        (
            Visitor::of(&owner)?,
            "draft login open partners partners-middle prices reviewers roadmap",
        ),
    ] {
        let ids: Vec<_> = listed(&visitor, "Shop")?
            .into_iter()
            .map(|page| page.id)
            .collect();
        assert_eq!(ids.join(" "), expected);
        for id in ["draft", "prices", "roadmap", "welcome"] {
            let code = if expected.contains(id) {
                Code::Ok
            } else {
                Code::NotFound
            };
            assert_eq!(
                visitor.code("Catalogue.GetPage", &request(id, ""))?,
                code,
                "{id} beside {expected}"
            );
        }
        assert_eq!(listed(&visitor, "")?.len(), 1);
    }

    check_operator_api(&rival, &partner)?;
    check_errors(&rival, &partner)?;
    for line in ["export Shop --format gravitee", "score --api Shop -o json"] {
        for (caller, sees) in [(&owner, true), (&reviewer, false)] {
            // Findings make `score` fail.
            let output = String::from_utf8(caller.command(line)?.output()?.stdout)?;
            assert!(output.contains("Shop"), "{line}: {output}");
            assert_eq!(output.contains("prices"), sees, "{line}: {output}");
        }
    }
    check_watch(&admin)
}

/// No error tells a hidden API, folder or page from a missing one.
fn check_errors(member: &Caller<'_>, outsider: &Caller<'_>) -> anyhow::Result<()> {
    for api in ["Shop", "Missing"] {
        let line = outsider.apply_line(&page("probe", &json!({"api": api})))?;
        outsider.fails(&line, "the ID or name of an API")?;
    }
    for (name, parent, cause) in [
        ("probe", "partners", "DOCUMENTATION[C]"),
        ("probe", "missing", "DOCUMENTATION[C]"),
        ("roadmap", "missing", "DOCUMENTATION[C]"),
        ("open", "partners", "DOCUMENTATION[U]"),
        ("open", "missing", "DOCUMENTATION[U]"),
    ] {
        let line = member.apply_line(&page(name, &json!({"parent": parent})))?;
        member.fails(&line, cause)?;
    }
    Ok(())
}

/// A reader of all APIs learns neither the names of deleted pages nor the hashes of files.
fn check_watch(admin: &Caller<'_>) -> anyhow::Result<()> {
    let reader = admin.user("reader", &["--all-apis --role USER"])?;
    let hash = upload(admin, "prices.png", "--api Shop")?;
    admin.ok("delete page prices")?;
    admin.apply(&page("the-last", &json!({})), "")?;
    for (caller, name, sees) in [(admin, "admin", true), (&reader, "reader", false)] {
        let events = Watch::start(caller, name)?.until("the-last")?;
        let seen = [events.contains("prices"), events.contains(&hash)];
        assert_eq!(seen, [sees; 2], "{events}");
    }
    Ok(())
}

/// It shows no more than the portal, apart from drafts to the API's members.
fn check_operator_api(rival: &Caller<'_>, partner: &Caller<'_>) -> anyhow::Result<()> {
    assert_eq!(
        rival.column("get pages", "name")?,
        ["draft", "login", "open"]
    );
    assert_eq!(
        rival.column("page list --api Shop", "name")?,
        ["draft", "login", "open"]
    );
    assert_eq!(partner.column("get pages", "name")?, ["welcome"]);
    for line in [
        "page show prices",
        "export page roadmap",
        "page publish roadmap",
    ] {
        rival.fails(line, "does not exist")?;
    }
    partner.fails("page show welcome-draft", "does not exist")?;
    partner.fails("page unpublish welcome", "DOCUMENTATION")?;
    // A template's error would tell about the metadata.
    let probe = page(
        "probe",
        &json!({"content": "<#if api.metadata.team == 'Blue'><#stop></#if>"}),
    );
    rival.fails(&rival.apply_line(&probe)?, "DOCUMENTATION")
}
