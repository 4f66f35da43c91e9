//! Gives the renderer what it needs from the state.

use serde_json::json;
use tidegate_control_admin_core::{AdminError, ENVIRONMENT_DEFAULT, lookup};
use tidegate_control_rights::{Member, Membership, Target, User};
use tidegate_model::{
    Violation, media,
    page::{Page, TemplateMode},
};
use tidegate_pages::{Links, Variables};
use tidegate_state::{ApiId, EnvironmentId, Resource, StateReader};
use tidegate_telemetry::clock::now_ms;

use super::stored::Outline;

/// Returns what the templates of an API's pages read; `None` for the portal's pages.
pub(super) fn variables(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
) -> Result<Option<Variables>, AdminError> {
    if api_id.is_empty() {
        return Ok(None);
    }
    let api = lookup::api(state, environment, api_id)?;
    let owner = Membership::primary_owner(state, &Target::api(environment, api_id))?;
    let owner = owner.map(|(owner, _)| owner.member);
    let user = match &owner {
        Some(Member::User(name)) => User::get(state, name)?
            .map(|user| user.value)
            .unwrap_or_default(),
        _ => User::default(),
    };
    let display_name = match user.display_name.as_str() {
        "" => owner.as_ref().map_or("", Member::name),
        name => name,
    };
    let more = json!({
        "id": api_id,
        "createdAt": api.created_ms,
        "updatedAt": api.updated_ms,
        "primaryOwner": {"displayName": display_name, "email": user.email},
    });
    Ok(Some(Variables::new(
        &lookup::document(&api.value)?,
        more,
        now_ms(),
    )))
}

/// Rejects Markdown or AsciiDoc whose template is strict and fails.
pub(super) fn check_template(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    page: &Page,
) -> Result<(), AdminError> {
    let has_marks = page
        .contents()
        .any(|(_, content)| content.contains("${") || content.contains("<#"));
    if page.template != TemplateMode::Strict || page.kind.is_description() || !has_marks {
        return Ok(());
    }
    let Some(variables) = variables(state, environment, &page.api)? else {
        return Ok(());
    };
    for (path, content) in page.contents() {
        variables.check(content).map_err(|error| {
            Violation::with_reason(
                path,
                &error.to_string(),
                "a valid template, or template: none",
            )
        })?;
    }
    Ok(())
}

/// Renders a page, whose links may lead to those of `tree`.
pub(super) fn render(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    page: &Page,
    language: &str,
    tree: &[Resource<Outline>],
) -> Result<String, AdminError> {
    let portal = match environment {
        _ if environment == ENVIRONMENT_DEFAULT => "/portal".to_owned(),
        other => format!("/portal/environments/{other}"),
    };
    let pages_url = match page.api.as_str() {
        "" => format!("{portal}/pages/"),
        id => format!("{portal}/apis/{}/pages/", tidegate_pages::path_segment(id)),
    };
    let tree: Vec<_> = tree.iter().map(|outline| &outline.value.page).collect();
    let links = Links::new(page, &tree, pages_url, media::path(environment, ""));
    let variables = variables(state, environment, &page.api)?;
    Ok(tidegate_pages::render(
        page,
        language,
        variables.as_ref(),
        &links,
    ))
}
