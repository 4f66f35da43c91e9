//! Terms and conditions: the published Markdown page that the `generalConditions` of a plan names.

use std::fmt::Debug;

use tidegate_control_admin_core::{
    AdminError, DraftSummary, PlanSummary, PreparedWrite, definition::PlanStage, lookup,
};
use tidegate_control_admin_subscriptions::subscriptions::Terms;
use tidegate_control_rights::decode;
use tidegate_control_score::PAGES;
use tidegate_model::{
    ErrorCode, Notice, NoticeCode,
    page::{Page, PageType, Translation},
};
use tidegate_pages::evaluated;
use tidegate_proto::admin::v1::{AcceptedTerms, PageRevision};
use tidegate_state::{
    ApiId, Collection as _, DocumentRecord, EnvironmentId, Resource, ResourceKind, StateReader,
    SubscriptionRecord, TermsRecord, key,
};

use super::{
    rendering,
    stored::{self, ACCEPTED, Outline},
};

/// Gives subscriptions their terms and conditions.
#[derive(Debug)]
pub struct PageTerms;

impl Terms for PageTerms {
    fn current(
        &self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        api_id: &ApiId,
        plan: &PlanSummary,
    ) -> Result<Option<PageRevision>, AdminError> {
        terms_of(state, environment, api_id, plan)
    }

    fn accept(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        (environment, api_id): (&EnvironmentId, &ApiId),
        plan: &PlanSummary,
        accepted: &PageRevision,
    ) -> Result<Option<Box<TermsRecord>>, AdminError> {
        accept_terms(state, write, environment, api_id, plan, accepted)
    }
}

/// Returns the current revision of a plan's terms; `None` if it has none.
pub(crate) fn terms_of(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
    plan: &PlanSummary,
) -> Result<Option<PageRevision>, AdminError> {
    Ok(
        find(state, environment, api_id, plan)?.map(|Resource { value, .. }| PageRevision {
            page_id: value.page.id,
            revision: value.revision,
        }),
    )
}

/// Returns a notice for each open plan of an API whose `generalConditions` gives it no terms.
pub fn missing_terms(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
) -> Result<Vec<Notice>, AdminError> {
    let definition = DraftSummary::of(&lookup::api(state, environment, api_id)?.value)?;
    let mut notices = Vec::new();
    for (index, plan) in definition.plans.iter().enumerate() {
        let named = &plan.terms;
        if !named.is_empty()
            && plan.stage != PlanStage::Closed
            && find(state, environment, api_id, plan)?.is_none()
        {
            let message = format!(
                "{named:?} is not a published Markdown page of the API, so consumers cannot subscribe to the plan"
            );
            notices.push(Notice::new(
                NoticeCode::NoTerms,
                format!("plans[{index}].generalConditions"),
                message,
            ));
        }
    }
    Ok(notices)
}

fn find(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
    plan: &PlanSummary,
) -> Result<Option<Resource<Outline>>, AdminError> {
    let found = Outline::find(state, environment, &plan.terms)?;
    Ok(found.filter(|found| found.value.page.api == *api_id && can_be_terms(&found.value.page)))
}

fn can_be_terms(page: &Page) -> bool {
    page.published && page.kind == PageType::Markdown && !page.api.is_empty()
}

/// Returns the name of a published or deprecated plan that has `page` as its terms.
pub(super) fn plan_using<'a>(plans: &'a [PlanSummary], page: &Page) -> Option<&'a str> {
    let names_page = |plan: &PlanSummary| {
        !plan.terms.is_empty() && (plan.terms == page.id || plan.terms == page.name)
    };
    let plan = plans
        .iter()
        .find(|plan| plan.stage.is_live() && names_page(plan))?;
    can_be_terms(page).then_some(&plan.name)
}

/// Rejects a change or deletion that would leave a plan without its terms.
pub(super) fn keep(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    environment: &EnvironmentId,
    before: &Page,
    after: Option<&Page>,
) -> Result<(), AdminError> {
    if !can_be_terms(before)
        || after.is_some_and(|after| can_be_terms(after) && after.name == before.name)
    {
        return Ok(());
    }
    let api = lookup::api(state, environment, &before.api)?;
    write.require_revision(ResourceKind::Api, environment, &before.api, api.revision);
    let mut plans = DraftSummary::of(&api.value)?.plans;
    if let Some(after) = after.filter(|after| can_be_terms(after)) {
        // It is only renamed.
        plans.retain(|plan| plan.terms != after.id);
    }
    plan_using(&plans, before).map_or(Ok(()), |plan| {
        let message = format!(
            "the page {:?} has the terms and conditions of the plan {plan:?}",
            before.name
        );
        Err(AdminError::precondition(ErrorCode::PageInUse, message))
    })
}

/// Adds the text that a new subscriber accepts to a write, and returns the record of that; `None` if the plan has no
/// terms. The text is stored as evaluated, because its template may give another one later.
pub(crate) fn accept_terms(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    environment: &EnvironmentId,
    api_id: &ApiId,
    plan: &PlanSummary,
    accepted: &PageRevision,
) -> Result<Option<Box<TermsRecord>>, AdminError> {
    let Some(current) = find(state, environment, api_id, plan)? else {
        return Ok(None);
    };
    let Outline { page, revision, .. } = current.value;
    if accepted.revision != revision || ![&page.id, &page.name].contains(&&accepted.page_id) {
        let message = format!(
            "the terms and conditions of the plan are now revision {revision} of the page {:?}",
            page.name
        );
        return Err(AdminError::precondition(ErrorCode::TermsChanged, message));
    }
    // A page and its outline are written together.
    write
        .preconditions
        .push(PAGES.precondition(environment, &page.id, current.revision));
    let page = stored::page(state, environment, &page.id)?;
    let variables = rendering::variables(state, environment, api_id)?;
    let translation = |language: &str| Translation {
        title: page.title(language).to_owned(),
        content: evaluated(&page, language, variables.as_ref()).into_owned(),
    };
    let Translation { title, content } = translation("");
    let text = Page {
        title,
        content,
        translations: page
            .translations
            .keys()
            .map(|language| (language.clone(), translation(language)))
            .collect(),
        ..Page::default()
    };
    let text_id = stored::digest(&serde_json::json!([api_id, text]).to_string());
    let record = DocumentRecord {
        owners: vec![key::resource(ResourceKind::Api, environment, api_id)],
        ..stored::record(text_id.clone(), &text)
    };
    let op = ACCEPTED.put_op(environment, record);
    if ACCEPTED.get(state, environment, &text_id)?.is_none() && !write.ops.contains(&op) {
        write.ops.push(op);
    }
    Ok(Some(Box::new(TermsRecord {
        page_id: page.id,
        revision,
        text_id,
    })))
}

/// Returns the text that the subscriber has accepted.
pub(crate) fn accepted_terms(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    subscription: &SubscriptionRecord,
) -> Result<AcceptedTerms, AdminError> {
    let missing = || AdminError::not_found("acceptance of terms and conditions", "");
    let record = subscription.accepted_terms.as_ref().ok_or_else(missing)?;
    let text: Page = decode(
        &ACCEPTED
            .get(state, environment, &record.text_id)?
            .ok_or_else(missing)?
            .value,
    )?;
    Ok(AcceptedTerms {
        page: Some(PageRevision {
            page_id: record.page_id.clone(),
            revision: record.revision,
        }),
        html: rendering::render(state, environment, &text, "", &[])?,
        title: text.title,
        content: text.content,
        translations: text
            .translations
            .into_iter()
            .map(|(language, one)| (language, one.content))
            .collect(),
    })
}
