//! The hooks of the kind `Page`.

use bytes::Bytes;
use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    authorization::{Check, DocumentChange, KindRules, Watcher},
    definition::text,
    lookup,
    resource::{
        Request, api_owned,
        plain::{PlainHooks, Viewer},
    },
};
use tidegate_control_rights::{GROUPS, Target, decode, is_uuid, role, unknown_name_effect};
use tidegate_control_score::page_key;
use tidegate_model::{
    Notice, NoticeCode, Violation,
    access::{Permission, Scope},
    check_name,
    document::PlainKind,
    lenient::Lenient as _,
    lenient_structs,
    media::linked_hashes,
    page::{PAGE, PageType},
};
use tidegate_state::{
    Collection as _, DocumentRecord, EnvironmentId, ReadError, ResourceKind, StateReader, key,
};

use super::{derived, may_read_page, resolve::resolve, stored::Outline};
use crate::media;

lenient_structs! {
    /// The parts of a page that name files, groups and roles.
    struct References<'a> {
        attached_media: &'a [Value] = "attachedMedia",
        translations: &'a Value = "translations",
        groups: &'a [Value] = "access" / "groups",
        roles: &'a [Value] = "access" / "roles",
        excludes: bool = "access" / "exclude",
    }
}

/// Returns the groups and roles in a page's `access` that do not exist, each with the path of its list.
fn unknown_names<'a>(
    state: &dyn StateReader,
    page: &'a Value,
) -> Result<Vec<(&'static str, &'a str)>, AdminError> {
    let References { groups, roles, .. } = References::of(page);
    let mut unknown = Vec::new();
    for (path, names) in [("access.groups", groups), ("access.roles", roles)] {
        for name in names.iter().filter_map(Value::as_str) {
            let exists = match path {
                _ if check_name(name).is_err() => false,
                "access.groups" => GROUPS.get(state, EnvironmentId::NONE, name)?.is_some(),
                _ => role(state, Scope::Api, name)?
                    .or(role(state, Scope::Environment, name)?)
                    .is_some(),
            };
            unknown.extend((!exists).then_some((path, name)));
        }
    }
    Ok(unknown)
}

/// Rejects a new exclusion that would exclude no one. That of an unknown ID excludes everyone.
fn require_known_exclusions(
    state: &dyn StateReader,
    before: Option<&Value>,
    page: &Value,
) -> Result<(), AdminError> {
    if !References::of(page).excludes {
        return Ok(());
    }
    let stored = match before.filter(|before| References::of(before).excludes) {
        Some(before) => unknown_names(state, before)?,
        None => Vec::new(),
    };
    for (path, name) in unknown_names(state, page)? {
        if !is_uuid(name) && !stored.contains(&(path, name)) {
            let expected = "the name of a group or role that exists";
            return Err(Violation::new(path, format!("{name:?}"), expected).into());
        }
    }
    Ok(())
}

pub struct Pages;

impl PlainHooks for Pages {
    fn definition(&self) -> &'static PlainKind {
        &PAGE
    }

    fn keys(&self, page: &Value) -> Vec<String> {
        let references = References::of(page);
        let attached = references.attached_media.iter();
        let attached = attached.filter_map(|file| text(file, "hash").map(str::to_owned));
        let translations = references
            .translations
            .as_object()
            .into_iter()
            .flat_map(|all| all.values());
        let linked = translations
            .chain([page])
            .filter_map(|one| text(one, "content"))
            .flat_map(linked_hashes);
        let id = text(page, "id").unwrap_or_default();
        let mut keys = media::use_keys(text(page, "api"), id, attached.chain(linked));
        keys.extend(
            PageType::of(page)
                .filter(|kind| kind.is_description())
                .map(|_| page_key(page)),
        );
        keys
    }

    fn parent<'a>(&self, page: &'a Value) -> Option<&'a str> {
        text(page, "parent")
    }

    fn resolve(
        &self,
        request: Request<'_>,
        before: Option<&Value>,
        page: &mut Value,
    ) -> Result<(), AdminError> {
        resolve(
            request.state,
            request.principal,
            request.environment,
            before,
            page,
        )?;
        require_known_exclusions(request.state, before, page)
    }

    /// Groups and roles may come later, as after an import. Until then the page is hidden.
    fn notices(&self, state: &dyn StateReader, page: &Value) -> Result<Vec<Notice>, AdminError> {
        let excludes = References::of(page).excludes;
        let notice = |(path, name): (&str, &str)| {
            Notice::new(
                NoticeCode::UnknownAccess,
                path,
                unknown_name_effect(name, excludes),
            )
        };
        Ok(unknown_names(state, page)?
            .into_iter()
            .map(notice)
            .collect())
    }

    fn owners(&self, environment: &EnvironmentId, page: &Value) -> Vec<Bytes> {
        Vec::from_iter(
            text(page, "api").map(|id| key::resource(ResourceKind::Api, environment, id)),
        )
    }

    /// Shows the API and the folder by their current names.
    fn view(
        &self,
        viewer: Viewer<'_>,
        record: &DocumentRecord,
    ) -> Result<Option<String>, AdminError> {
        let Viewer {
            state, environment, ..
        } = viewer;
        if may_read_page(state, viewer.principal, environment, &record.id)? != Some(true) {
            return Ok(None);
        }
        let mut page: Value = match Outline::find(state, environment, &record.id)? {
            Some(outline) if viewer.is_list => json!(outline.value.page),
            _ => decode(record)?,
        };
        if let Some(id) = text(&page, "api") {
            let api = lookup::api(state, environment, id)?.value;
            api_owned::refer_to(&mut page, &api.name);
        }
        if let Some(folder) = Outline::find(
            state,
            environment,
            text(&page, "parent").unwrap_or_default(),
        )? {
            page["parent"] = folder.value.page.name.into();
        }
        Ok(Some(page.to_string()))
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        environment: &EnvironmentId,
        before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        media::conflict_with_deletion(state, write, environment, before, record)?;
        derived::on_put(state, write, environment, before, record)
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        environment: &EnvironmentId,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        derived::on_delete(state, write, environment, record)
    }
}

impl KindRules for Pages {
    fn authorize_document(
        &self,
        check: &Check<'_>,
        change: &DocumentChange<'_>,
    ) -> Result<(), AdminError> {
        let Some(page) = change.record() else {
            return Ok(());
        };
        let target = super::access::target(change.environment, &super::stored::api_of(page)?);
        check.require(&target, Permission::Documentation, change.action())
    }

    /// The API and the rules of a deleted page are unknown, so only those who see every page see its events.
    fn sees_event(
        &self,
        Watcher {
            state,
            principal,
            environment,
        }: Watcher<'_>,
        id: &str,
    ) -> Result<Option<bool>, ReadError> {
        let edits = |target| super::access::may_edit(principal, &target);
        Ok(Some(
            match may_read_page(state, principal, environment, id)? {
                Some(is_readable) => is_readable,
                None => {
                    edits(Target::AllApis(environment.to_owned()))?
                        && edits(Target::in_environment(environment))?
                }
            },
        ))
    }
}
