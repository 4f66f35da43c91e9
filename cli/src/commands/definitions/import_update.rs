//! `import --update`: updates the draft of an API, and its page, from a newer document.

use serde_json::{Value, json};
use tidegate_import::{Imported, Options};
use tidegate_model::{
    Notice, NoticeCode, Violation,
    page::{PAGE, PageType},
};
use tidegate_proto::admin::v1::{Api, ApplyRequest, TextDocument};
use tidegate_wire::status::violations_status;

use crate::{
    args::{Format, Global},
    commands::{
        apis,
        client::{Stored, apply, documents, idempotency_key},
        files::parts::Parts,
        portal::documentation,
    },
    failure::{Failure, if_permitted},
    output,
};

pub(super) async fn run(
    global: &Global,
    api: String,
    (name, content): (&str, &[u8]),
    given: Options,
    dry_run: bool,
) -> Result<(), Failure> {
    let (api, mut draft) = read_draft(global, &api).await?;
    let pages = if_permitted(documentation::description_pages(global, api.id.clone()).await)?
        .unwrap_or_default();
    let mut options = Options {
        definition: tidegate_import::options_of(&draft, &given.definition),
        with_documentation: given.with_documentation.or(Some(!pages.is_empty())),
        edition: given.edition,
    };
    let invalid = |violations: Vec<Violation>| Failure::from(violations_status(&violations));
    let import =
        |options: &Options| tidegate_import::import(name, content, options, &Parts::default());
    let mut imported = import(&options);
    // The document's own server comes first, so that a change of it gets a warning.
    if imported.is_err() && options.definition.target.is_none() {
        options.definition.target = tidegate_import::target_of(&draft).map(str::to_owned);
        imported = import(&options);
    }
    let Imported {
        definition,
        page,
        mut notices,
    } = imported.map_err(invalid)?;
    notices.extend(
        tidegate_import::update(&mut draft, &definition, &given.definition)
            .map_err(|found| invalid(vec![found.in_source(name)]))?,
    );
    let page = page
        .map(|page| page_manifest(page, &api.id, pages, &mut notices))
        .transpose()?
        .flatten();
    let documents = [draft.to_string()]
        .into_iter()
        .chain(page)
        .map(|text| TextDocument {
            name: name.to_owned(),
            text,
        });
    let request = ApplyRequest {
        environment: global.environment.clone(),
        text_documents: documents.collect(),
        if_match: api.etag,
        dry_run,
        ..ApplyRequest::default()
    };
    apply_with_diff(global, request, notices).await
}

/// Returns an API and the definition of its draft.
pub(super) async fn read_draft(global: &Global, api: &str) -> Result<(Api, Value), Failure> {
    let api = apis::find(global, api).await?;
    let draft = serde_json::from_slice(&api.document)
        .map_err(|_unreadable| Failure::failed("you may not read the definition of this API"))?;
    Ok((api, draft))
}

/// Sends a request, and prints its result with the difference, which only a dry run returns.
pub(super) async fn apply_with_diff(
    global: &Global,
    mut request: ApplyRequest,
    notices: Vec<Notice>,
) -> Result<(), Failure> {
    let dry_run = std::mem::replace(&mut request.dry_run, true);
    let mut response = apply::send(global, request.clone()).await?;
    let diffs: Vec<_> = response
        .results
        .iter()
        .map(|result| result.diff.clone())
        .collect();
    if !dry_run {
        response = apply::send(
            global,
            ApplyRequest {
                dry_run,
                idempotency_key: idempotency_key(),
                ..request
            },
        )
        .await?;
    }
    for (result, diff) in response.results.iter_mut().zip(diffs) {
        if matches!(global.output, Format::Table | Format::Wide) && !diff.is_empty() {
            output::line(diff.trim_end())?;
        }
        result.diff = diff;
    }
    apply::add_notices(&mut response, notices);
    apply::print(global, &response, dry_run)
}

/// Returns the API's page of that type with the new content, or else the new page.
fn page_manifest(
    mut new: Value,
    api_id: &str,
    mut stored: Vec<Stored>,
    notices: &mut Vec<Notice>,
) -> Result<Option<String>, Failure> {
    let spec = &mut new["spec"];
    let kind = PageType::of(spec);
    stored.retain(|page| PageType::of(&page.document) == kind);
    // An import names its page after the API and its type.
    let is_imported = |page: &Stored| {
        page.resource.name.ends_with(" OpenAPI") || page.resource.name.ends_with(" AsyncAPI")
    };
    if stored.iter().any(is_imported) {
        stored.retain(is_imported);
    }
    match &mut stored[..] {
        [] => {
            spec["api"] = json!(api_id);
            Ok(Some(new.to_string()))
        }
        [page] => {
            page.document["content"] = spec["content"].take();
            documents::manifest(&PAGE, &page.document, page.etag()).map(Some)
        }
        _ => {
            notices.push(
                Notice::new(
                    NoticeCode::PageLeftOut,
                    "",
                    "the API has several pages of this type",
                )
                .with_remedy("Update one with `tidegate page upload`."),
            );
            Ok(None)
        }
    }
}
