//! The hooks of the kind `Page`. A page belongs to one API, whose `DOCUMENTATION` permission covers it.

use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value;
use tidegate_control_access::{Principal, Target, decode};
use tidegate_control_score::{PAGES, PAGES_MAX, page_key, pages_of};
use tidegate_model::{
    Violation,
    access::Action,
    document::PlainKind,
    page::{PAGE, PageType},
};
use tidegate_state::{DocumentRecord, ReadError, ResourceKind, key};

use crate::{
    AdminError,
    lookup::{self, existing},
    resource::{
        Request,
        plain::{PlainHooks, Viewer},
    },
};

pub(crate) const PERMISSION: &str = "DOCUMENTATION";

pub(crate) struct Pages;

/// Returns the ID of a stored page's API.
pub(crate) fn api_of(page: &DocumentRecord) -> Result<String, ReadError> {
    #[derive(Deserialize)]
    struct Owned {
        api: String,
    }
    Ok(decode::<Owned>(page)?.api)
}

pub(crate) fn may_read(
    principal: &Principal<'_>,
    environment: &str,
    api_id: &str,
) -> Result<bool, ReadError> {
    principal.may(&Target::api(environment, api_id), PERMISSION, Action::Read)
}

fn api(page: &Value) -> &str {
    page["api"].as_str().unwrap_or_default()
}

impl PlainHooks for Pages {
    fn definition(&self) -> &'static PlainKind {
        &PAGE
    }

    fn level(&self) -> u32 {
        PAGES.level
    }

    fn keys(&self, canonical: &Value) -> Vec<String> {
        vec![page_key(canonical)]
    }

    fn resolve(
        &self,
        Request {
            state,
            principal,
            environment,
            ..
        }: Request<'_>,
        before: Option<&Value>,
        page: &mut Value,
    ) -> Result<(), AdminError> {
        let named = page["api"]
            .as_str()
            .map_or_else(|| page["api"].to_string(), str::to_owned);
        let Some(found) = existing(lookup::api(state, environment, &named))? else {
            return Err(
                Violation::new("api", format!("{named:?}"), "the ID or name of an API").into(),
            );
        };
        let id = found.value.id;
        match before {
            // Two teams may choose the same name. A diff would also show the stored page.
            Some(before) if api(before) != id || !may_read(principal, environment, &id)? => {
                let expected = "a name that no page of another API has";
                return Err(Violation::new("name", &page["name"], expected).into());
            }
            None if pages_of(state, environment, &id)?.len() >= PAGES_MAX => {
                let message = format!("an API has at most {PAGES_MAX} pages");
                return Err(AdminError::precondition("LIMIT", message));
            }
            _ => {}
        }
        page["type"] = PageType::of(page).map(PageType::name).into();
        page["api"] = id.into();
        Ok(())
    }

    fn owners(&self, environment: &str, page: &Value) -> Vec<Bytes> {
        vec![key::resource(ResourceKind::Api, environment, api(page))]
    }

    /// Shows the API by its current name.
    fn view(
        &self,
        viewer: Viewer<'_>,
        record: &DocumentRecord,
    ) -> Result<Option<String>, AdminError> {
        let mut page: Value = decode(record)?;
        if !may_read(viewer.principal, viewer.environment, api(&page))? {
            return Ok(None);
        }
        page["api"] = lookup::api(viewer.state, viewer.environment, api(&page))?
            .value
            .name
            .into();
        if let Some(fields) = page.as_object_mut().filter(|_| viewer.is_list) {
            fields.shift_remove("content");
        }
        Ok(Some(page.to_string()))
    }
}
