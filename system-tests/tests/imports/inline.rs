//! Pages in native definitions: nothing of them is lost, however many there are.

use anyhow::Context as _;
use serde_json::{Value, json};

use crate::{
    rest::client::Rest,
    users::caller::{Caller, api, start},
};

const SEPARATE: &str = "{apiVersion: tidegate/v1, kind: Page, metadata: {name: apart}, \
                        spec: {api: Shop, type: markdown, content: Elsewhere}}";

fn shop() -> String {
    let translation = |language: &str| {
        json!({"name": language, "type": "TRANSLATION", "parentId": "start", "crossId": format!("cross-{language}"),
            "configuration": {"lang": language}, "content": format!("in {language}")})
    };
    let pages = json!([
        {"id": "start", "name": "Start", "type": "MARKDOWN", "content": "Welcome", "crossId": "cross-start",
            "metadata": {"owner": "docs-team"}, "contentType": "text/markdown", "odd": "unknown-value",
            "attachedMedia": [{"name": "a.txt", "hash": "aa"}, {"name": "gone.pdf", "hash": "bb"}]},
        translation("fr"), translation("pt-BR"),
        {"id": "plain", "name": "Plain", "type": "MARKDOWN", "content": "Plain text"},
    ]);
    let media = json!([{"hash": "aa", "fileName": "a.txt", "data": "aGVsbG8="}]);
    api("Shop", &format!("  pages: {pages}\n  apiMedia: {media}\n"))
}

#[test]
fn every_export_has_the_pages_of_the_definition_with_all_their_fields() -> anyhow::Result<()> {
    let system = start()?;
    let (admin, rest) = (Caller::admin(&system)?, Rest::admin(&system)?);
    admin.apply(&shop(), "--managed-by git")?;
    admin.apply(SEPARATE, "")?;
    let metadata = json!({"name": "team", "format": "STRING", "value": "blue"});
    rest.post("/apis/Shop/metadata", &metadata)?;
    assert!(admin.ok("export Shop")?.contains("blue"));
    let kept = "Welcome,Plain text,in fr,in pt-BR,cross-start,cross-fr,docs-team,text/markdown,unknown-value,gone.pdf,aGVsbG8=";
    for format in ["tidegate", "gravitee", "gko"] {
        let export = admin.ok(&format!("export Shop --format {format}"))?;
        for part in kept.split(',') {
            assert_eq!(export.matches(part).count(), 1, "{part} in {export}");
        }
        assert_eq!(export.contains("Elsewhere"), format != "tidegate");
        let results = admin.json(&admin.apply_line(&export)?)?;
        assert_eq!(results[0]["outcome"], "unchanged", "{export}");
    }

    // `export --all` writes the draft, which only refers to its pages.
    let all = system.data_dir().join("all");
    admin.ok(&format!("export --all {}", all.display()))?;
    let file = std::fs::read_dir(all.join("apis"))?.next();
    let draft = std::fs::read_to_string(file.context("an API")??.path())?;
    assert!(!draft.contains("Welcome"), "{draft}");
    for text in [admin.ok("export Shop")?, draft] {
        admin.apply(&text, "--managed-by git --prune")?;
        assert_eq!(admin.column("get pages", "name")?.len(), 3);
    }
    admin.ok("delete page plain")?;
    assert!(!admin.ok("export Shop")?.contains("id: plain"));
    Ok(())
}

#[test]
#[ignore = "stores more pages than a transaction holds: make peers"]
fn pages_that_exceed_a_transaction_are_stored_by_the_next_apply() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let page =
        |number: u32| json!({"name": number.to_string(), "type": "MARKDOWN", "content": "text"});
    let pages = format!("  pages: {}\n", (0..10).map(page).collect::<Value>());
    let apis: Vec<_> = (0..140)
        .map(|number| api(&format!("a{number:03}"), &pages))
        .collect();
    let apis = apis.join("---\n");
    let last_pages = || -> anyhow::Result<usize> {
        let export: Value = serde_json::from_str(&admin.ok("export a139 --format gravitee")?)?;
        Ok(export["pages"].as_array().context("pages")?.len())
    };
    // A busy machine takes a debug build beyond the default timeout.
    let apply = || admin.apply(&apis, "-o json --timeout 5m");
    assert!(apply()?.contains("too many changes"));
    assert_eq!(last_pages()?, 10);
    assert!(!apply()?.contains("page-left-out"));
    assert_eq!(last_pages()?, 10);
    assert_eq!(admin.column("get pages", "name")?.len(), 1400);
    Ok(())
}
