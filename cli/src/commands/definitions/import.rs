//! `import`: creates an API from an OpenAPI, WSDL or AsyncAPI document.

use tidegate_import::{Imported, Options};
use tidegate_model::{Edition, OPENAPI_BYTES_MAX, OpenapiImport};
use tidegate_proto::admin::v1::{ApplyMode, ApplyRequest, SourceDocument};
use tidegate_wire::status::violations_status;

use super::import_update;
use crate::{
    args::{Global, ImportArgs},
    commands::{
        client::{apply, idempotency_key},
        files::{parts::Parts, sources},
    },
    failure::Failure,
    output,
};

pub(crate) async fn run(global: &Global, args: ImportArgs) -> Result<(), Failure> {
    let name = args.file.display().to_string();
    let content = sources::read_one(&args.file, OPENAPI_BYTES_MAX)?;
    let options = Options {
        definition: OpenapiImport {
            context_path: args.context_path,
            target: args.target,
            with_flows: args.with_flows,
            with_validation: args.with_validation,
        },
        with_documentation: args.documentation.choice(),
        edition: Edition::V2,
    };
    if let Some(api) = args.update {
        return import_update::run(global, api, (&name, &content), options, args.dry_run).await;
    }
    let Imported {
        definition,
        page,
        notices,
    } = tidegate_import::import(&name, &content, &options, &Parts::default())
        .map_err(|violations| Failure::from(violations_status(&violations)))?;
    let documents = [definition].into_iter().chain(page);
    let documents = documents.map(|document| SourceDocument {
        name: name.clone(),
        content: document.to_string().into(),
    });
    let request = ApplyRequest {
        environment: global.environment.clone(),
        documents: documents.collect(),
        dry_run: args.dry_run,
        idempotency_key: idempotency_key(),
        mode: ApplyMode::Create.into(),
        ..ApplyRequest::default()
    };
    let mut response = apply::send(global, request).await?;
    apply::add_notices(&mut response, notices);
    apply::print(global, &response, args.dry_run)?;
    if output::is_stderr_terminal()
        && !args.dry_run
        && let Some(api) = response.results.first()
    {
        let (name, flag) = (&api.name, global.environment_flag());
        output::note(&format!(
            "to publish it: add a plan with tidegate edit {name:?}{flag}, then tidegate start {name:?}{flag}"
        ));
    }
    Ok(())
}
