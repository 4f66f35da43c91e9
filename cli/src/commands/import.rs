//! `import`: creates an API from an OpenAPI document.

use tidegate_model::{OPENAPI_BYTES_MAX, OpenapiImport, import_openapi};
use tidegate_proto::admin::v1::{ApplyMode, ApplyRequest, SourceDocument};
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
    let request = ApplyRequest {
        environment: global.environment.clone(),
        documents: vec![SourceDocument {
            name,
            content: definition.to_string().into_bytes().into(),
        }],
        idempotency_key: idempotency_key(),
        mode: ApplyMode::Create.into(),
        ..ApplyRequest::default()
    };
    let response = apply::send(global, request).await?;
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
