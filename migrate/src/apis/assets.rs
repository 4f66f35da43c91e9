//! Translates dictionaries, shared policy groups and the organisation's flows.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tidegate_migration_item::{AssetBody, Body, Deployed, Item, ItemKey, ItemKind, Secret};
use tidegate_model::{
    Asset, AssetKind, SourceDocument, Violation, asset::ORGANIZATION_ID, document::recognise,
    lenient::Lenient as _, lenient_structs,
};

use super::{
    dependencies::{Dependencies, Dependency},
    findings::Findings,
    json::{copy, list, remove, set, set_default},
    versions::{self, Checked, Version},
};
use crate::{
    names::Names,
    output::{Output, Severity},
    source::{Dictionary, Installation, Organization, SharedGroup},
};

lenient_structs! {
    struct DictionaryState<'a> {
        kind: &'a str = "type",
        state: &'a str = "state",
        created_ms: Option<u64> = "created_at",
        updated_ms: Option<u64> = "updated_at",
        deployed_ms: Option<u64> = "deployed_at",
    }
}

/// Adds the items of all assets, and returns what APIs need to know about them.
pub(super) fn translate(
    source: &Installation,
    names: &mut Names,
    out: &mut Output,
) -> Dependencies {
    let mut dependencies = Dependencies::new(&source.unread);
    for one in &source.dictionaries {
        let reference = if one.key.is_empty() {
            &one.id
        } else {
            &one.key
        };
        dependencies.add_dictionary(reference, dictionary(one, names, out));
    }
    for one in &source.shared_groups {
        let reference = if one.cross_id.is_empty() {
            &one.id
        } else {
            &one.cross_id
        };
        dependencies.add_group(reference, shared_group(one, names, out));
    }
    if let Some(one) = &source.organization
        && !list(&one.document.0, "flows").is_empty()
    {
        dependencies.set_organization(organization(one, out));
    }
    dependencies
}

/// Makes it a mere difference that a shared policy group cannot run, if no API needs it. Every new installation has such a sample.
pub(super) fn tolerate_unused_groups(out: &mut Output) {
    let needed: BTreeSet<_> = out
        .items
        .iter()
        .flat_map(|item| item.needs.clone())
        .collect();
    let is_unused =
        |key: &ItemKey| key.kind == ItemKind::SharedPolicyGroup && !needed.contains(key);
    for item in out.items.iter_mut().filter(|item| is_unused(&item.key)) {
        if let Body::Asset(group) = &mut item.body
            && group.deployed == Deployed::Unsupported
        {
            group.deployed = Deployed::Nothing;
        }
    }
    for finding in out
        .findings
        .iter_mut()
        .filter(|found| is_unused(&found.key))
    {
        finding.severity = Severity::Differs;
    }
}

fn dictionary(source: &Dictionary, names: &mut Names, out: &mut Output) -> Dependency {
    let key = ItemKey::new(ItemKind::Dictionary, &source.id);
    let name = names.assign(&key, &source.name, out);
    let state = DictionaryState::of(&source.document.0);
    let is_dynamic = state.kind.eq_ignore_ascii_case("dynamic");
    let version = |kind: &str, own: &[&str]| {
        let mut document = json!({"id": source.id, "name": name, "type": kind});
        copy(&source.document.0, &mut document, |field| {
            matches!(field, "key" | "description") || own.contains(&field)
        });
        document
    };
    let mut entries = version("manual", &["properties"]);
    set_default(&mut entries, "properties", json!({}));
    let draft = if is_dynamic {
        version("dynamic", &["provider", "trigger"])
    } else {
        entries.clone()
    };

    let deployed = if is_dynamic && state.state.eq_ignore_ascii_case("started") {
        let message = "its entries do not move, because the nodes fetch them: check that they can reach its URL";
        out.differs(&key, "dictionary-fetched", "provider", message);
        Deployed::Draft
    } else if state.deployed_ms.is_some() && source.undeployed_ms >= state.deployed_ms {
        // Undeploying sets `deployed_at` too.
        Deployed::Nothing
    } else if state.deployed_ms.is_some() && (is_dynamic || state.deployed_ms >= state.updated_ms) {
        // Gateways keep the last entries of a dynamic dictionary that was stopped.
        Deployed::Earlier(Secret(entries))
    } else if state.deployed_ms.is_none() && state.updated_ms <= state.created_ms {
        Deployed::Nothing
    } else {
        // An edit also clears `deployed_at`, while gateways keep the earlier entries.
        let message = "it has changes that are not deployed, and Gravitee does not show the entries that run: deploy or undeploy it in Gravitee, and run again";
        out.needs_work(&key, "deployment-unknown", "", message);
        Deployed::Unknown
    };
    add(AssetKind::Dictionary, key, name, draft, deployed, out)
}

fn shared_group(source: &SharedGroup, names: &mut Names, out: &mut Output) -> Dependency {
    let key = ItemKey::new(ItemKind::SharedPolicyGroup, &source.id);
    let name = names.assign(&key, &source.name, out);
    let version = |written: &Value| {
        let mut document = written.clone();
        remove(
            &mut document,
            &[
                "lifecycleState",
                "version",
                "createdAt",
                "updatedAt",
                "deployedAt",
            ],
        );
        set(&mut document, "id", source.id.as_str());
        set(&mut document, "name", name.as_str());
        set_default(&mut document, "steps", json!([]));
        document
    };
    let draft = version(&source.draft.0);
    let deployed = source
        .deployed
        .as_ref()
        .map_or(Deployed::Nothing, |deployed| {
            Deployed::Earlier(Secret(version(&deployed.0)))
        });
    add(
        AssetKind::SharedPolicyGroup,
        key,
        name,
        draft,
        deployed,
        out,
    )
}

/// Gravitee deploys the organisation's flows whenever they are saved.
fn organization(source: &Organization, out: &mut Output) -> Dependency {
    let mut document = json!({"id": ORGANIZATION_ID, "name": ORGANIZATION_ID});
    copy(&source.document.0, &mut document, |field| {
        matches!(field, "flows" | "flowMode")
    });
    set_default(&mut document, "flowMode", json!("DEFAULT"));
    let key = ItemKey::new(ItemKind::Organization, &source.id);
    add(
        AssetKind::Organization,
        key,
        ORGANIZATION_ID.to_owned(),
        document,
        Deployed::Draft,
        out,
    )
}

/// Adds the item of an asset whose versions are in Gravitee's format.
fn add(
    kind: AssetKind,
    key: ItemKey,
    name: String,
    draft: Value,
    deployed: Deployed,
    out: &mut Output,
) -> Dependency {
    let running = match &deployed {
        Deployed::Nothing => None,
        Deployed::Earlier(earlier) => Some(&earlier.0),
        _ => Some(&draft),
    };
    let mut dependency = Dependency::new(key.clone(), &name, running);
    let chosen = versions::choose(draft, deployed, &mut Findings::new(&key, out), check);
    let body = chosen.map_or(Body::Unmappable, |(draft, deployed)| {
        dependency.asset = match &deployed {
            Deployed::Draft => Asset::from_canonical(kind, &draft).ok(),
            Deployed::Earlier(earlier) => Asset::from_canonical(kind, &earlier.0).ok(),
            _ => None,
        };
        Body::Asset(AssetBody {
            draft: Secret(draft),
            deployed,
        })
    });
    out.items.push(Item {
        key,
        name,
        needs: Vec::new(),
        grants: Vec::new(),
        body,
    });
    dependency
}

fn check(written: Value, findings: &mut Findings<'_>) -> Checked {
    let SourceDocument::Asset(document) = recognise(written)? else {
        return Err(vec![Violation::new(
            "",
            "",
            "a dictionary, a shared policy group or an organisation",
        )]);
    };
    let kind = document.kind.kind();
    let stored = super::definition::as_stored(kind, &document.canonical);
    let asset = Asset::from_canonical(document.kind, &stored)?;
    let (mut violations, notices) = tidegate_check::check_asset(&stored, &asset);
    violations.extend(tidegate_check::dictionary_violation(&asset));
    if !violations.is_empty() {
        return Err(violations);
    }
    findings.notices(&document.notices);
    findings.notices(&notices);
    findings.notices(&tidegate_check::edition::safe_default_differences(
        kind,
        &document.canonical,
    ));
    let blockers = tidegate_check::undeployable_asset(&stored, &asset);
    Ok(Version::new(document.canonical, blockers, &notices))
}
