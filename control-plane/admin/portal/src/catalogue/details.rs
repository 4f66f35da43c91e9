//! One API as its consumers see it. Every field is chosen here, so nothing of its endpoints, flows or properties is shown.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError,
    definition::{plan_id, text, texts},
};
use tidegate_model::portal::Gateway;
use tidegate_proto::portal::v1::{Api, Plan};

use super::{
    audience::{Shown, has},
    connection::Served,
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
    let (id, document) = (&shown.record.id, &shown.document);
    let served = Served::read(state, environment, (id, document), gateways)?;
    let plans = shown.plans(visitor)?.into_iter().map(|plan| {
        let terms = pages::terms_of(state, environment, id, plan)?;
        let connection = served.connection(plan_id(plan).unwrap_or_default());
        Ok(Plan {
            id: owned(plan, "id"),
            name: owned(plan, "name"),
            description: owned(plan, "description"),
            security: connection.security,
            push: has(plan, "mode", "push"),
            manual_validation: has(plan, "validation", "manual"),
            characteristics: texts(plan, "characteristics"),
            terms_page_id: terms.map(|terms| terms.page_id).unwrap_or_default(),
            snippets: connection.snippets,
        })
    });
    let pages = visitor.pages(id, "")?;
    let home = pages.into_iter().find(|page| page.homepage);
    Ok(Api {
        description: owned(document, "description"),
        categories: ShownCategories::read(visitor)?.of(document)?.to_vec(),
        deprecated: shown.is_deprecated,
        plans: plans.collect::<Result<_, AdminError>>()?,
        urls: served.urls(),
        home_page_id: home.map(|page| page.id).unwrap_or_default(),
        ..summary(&shown.record, document)
    })
}

fn owned(object: &Value, field: &str) -> String {
    text(object, field).unwrap_or_default().to_owned()
}
