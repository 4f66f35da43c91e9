//! One API as its consumers see it. Every field is chosen here, so no target, step or property is shown.

use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::portal::Gateway;
use tidegate_policies::stated_rates;
use tidegate_proto::portal::v1::{Api, Plan};

use super::{
    audience::Shown,
    connection::{Served, is_conditional, restricted_paths},
    listings::summary,
    search::ShownCategories,
};
use crate::{pages, pages::Visitor};

pub(super) fn api(
    visitor: Visitor<'_>,
    gateways: &[Gateway],
    name: &str,
) -> Result<Api, AdminError> {
    let (state, environment) = (visitor.state, visitor.environment);
    let shown = Shown::find(visitor, name)?;
    let (id, document) = (&shown.record.id, &lookup::document(&shown.record)?);
    let served = Served::read(state, environment, (id, document), gateways)?;
    let plans = shown.plans(visitor)?.into_iter().map(|plan| {
        let terms = pages::terms_of(state, environment, id, plan)?;
        let connection = served.connection(&plan.id);
        let definition = served.plan(&plan.id);
        let limits = definition.map(|plan| stated_rates(&plan.flows));
        Ok(Plan {
            limits: limits.unwrap_or_default(),
            paths: definition.map(restricted_paths).unwrap_or_default(),
            conditional: definition.is_some_and(is_conditional),
            id: plan.id.to_string(),
            name: plan.name.clone(),
            description: plan.description.clone(),
            security: connection.security,
            push: plan.is_push,
            manual_validation: !plan.is_automatic,
            characteristics: plan.characteristics.clone(),
            terms_page_id: terms.map(|terms| terms.page_id).unwrap_or_default(),
            snippets: connection.snippets,
            restricted_models: connection
                .models
                .iter()
                .filter(|model| model.restricted)
                .map(|model| model.name.clone())
                .collect(),
            models: connection
                .models
                .into_iter()
                .map(|model| model.name)
                .collect(),
            tools: connection.tools.into_iter().map(|tool| tool.name).collect(),
        })
    });
    let pages = visitor.pages(id, "")?;
    let home = pages.into_iter().find(|page| page.homepage);
    Ok(Api {
        description_html: tidegate_pages::markdown_html(&shown.draft.description),
        stopped: !shown.record.started,
        description: shown.draft.description.clone(),
        categories: ShownCategories::read(visitor)?
            .of(&shown.draft.categories)?
            .to_vec(),
        deprecated: shown.is_deprecated,
        plans: plans.collect::<Result<_, AdminError>>()?,
        urls: served.urls(),
        home_page_id: home.map(|page| page.id).unwrap_or_default(),
        ..summary(&shown.record, &shown.draft, document)
    })
}
