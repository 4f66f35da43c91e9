//! The page resource kind, and `page upload`.

use serde_json::json;
use tidegate_model::{
    page::{PAGE, PAGE_BYTES_MAX, PageType},
    text,
};

use super::{apply, kinds::Kind, plain_client::PlainClient, sources};
use crate::{
    args::{Global, PageCommand},
    failure::Failure,
    output::{Column, column, wide},
};

pub(super) const KIND: Kind = Kind {
    aliases: &["pages"],
    completes: true,
    folder: Some("pages"),
    plain: Some(&PAGE),
    ..Kind::new(PAGE.name, COLUMNS, &CLIENT)
};

const COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("API", "api"),
    column("TYPE", "type"),
    wide("ID", "id"),
];

const CLIENT: PlainClient = PlainClient {
    kind: &PAGE,
    summarise: |page, _, document| {
        (page["api"], page["type"]) = (document["api"].clone(), document["type"].clone());
    },
};

pub(super) async fn run(
    global: &Global,
    PageCommand::Upload { name, file, api }: PageCommand,
) -> Result<(), Failure> {
    // UTF-16 and carriage returns take more bytes than the stored text.
    let (bytes, source) = (
        sources::read_one(&file, 4 * PAGE_BYTES_MAX)?,
        file.display().to_string(),
    );
    let content =
        text::decode(&bytes).map_err(|error| Failure::failed(format!("{source}: {error}")))?;
    let kind = PageType::detect(&content)
        .map_err(|found| Failure::failed(found.in_source(&source).to_string()))?;
    let page = json!({"name": name, "api": api, "type": kind.name(), "content": content});
    apply::store(global, vec![CLIENT.source(&source, &page)?]).await
}
