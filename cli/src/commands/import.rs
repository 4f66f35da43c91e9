//! `import`: creates an API from an OpenAPI document.

use tidegate_model::{OPENAPI_BYTES_MAX, OpenapiImport, import_openapi, page};
use tidegate_proto::admin::v1::{ApplyMode, ApplyRequest, Notice, SourceDocument};
use tidegate_wire::status::violations_status;

use super::{apply, idempotency::idempotency_key, sources};
use crate::{
    args::{Global, ImportArgs},
    failure::Failure,
    output,
};

pub(super) async fn run(global: &Global, args: ImportArgs) -> Result<(), Failure> {
    let name = args.file.display().to_string();
    let content = sources::read_one(&args.file, OPENAPI_BYTES_MAX)?;
    let import = OpenapiImport {
        context_path: args.context_path,
        target: args.target,
        with_flows: args.with_flows,
        with_validation: args.with_validation,
    };
    let definition = import_openapi(&name, &content, &import)
        .map_err(|violations| Failure::from(violations_status(&violations)))?;
    let page = args
        .with_documentation
        .then(|| page::documentation(&definition, &content));
    let documents = [Some(&definition), page.iter().flatten().next()]
        .into_iter()
        .flatten();
    let documents = documents.map(|document| SourceDocument {
        name: name.clone(),
        content: document.to_string().into(),
    });
    let request = ApplyRequest {
        environment: global.environment.clone(),
        documents: documents.collect(),
        idempotency_key: idempotency_key(),
        mode: ApplyMode::Create.into(),
        ..ApplyRequest::default()
    };
    let mut response = apply::send(global, request).await?;
    if let (Some(Err(notice)), Some(api)) = (page, response.results.first_mut()) {
        api.notices.push(Notice {
            code: notice.code.to_owned(),
            path: notice.path,
            message: notice.message,
        });
    }
    apply::print(global, &response, false)?;
    if output::is_stderr_terminal()
        && let Some(api) = response.results.first()
    {
        let (name, flag) = (&api.name, global.environment_flag());
        output::note(&format!(
            "to publish it: add a plan with tidegate edit {name:?}{flag}, then tidegate start {name:?}{flag}"
        ));
    }
    Ok(())
}
