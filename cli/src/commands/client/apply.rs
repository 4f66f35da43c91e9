//! Sends documents to the `Apply` call, and prints its results.

use std::time::Duration;

use serde_json::{Value, json};
use tidegate_proto::admin::v1::{
    ApplyRequest, ApplyResponse, ApplyResult, TextDocument, api_service_client::ApiServiceClient,
    apply_result::Outcome,
};

use super::{
    apply_files::{check_size, remove_tests},
    calls::{MESSAGE_BYTES_MAX, idempotency_key},
    impact::{self, Shown},
};
use crate::{
    args::{Format, Global},
    connection::{self, Cluster},
    failure::Failure,
    output,
    render::{self, findings, notices},
};

/// The default timeout of a request with `--batch`: the longest that a node allows.
const BATCH_TIMEOUT: Duration = Duration::from_secs(600);
/// A diff has both versions of each document, with indentation.
const RESPONSE_BYTES_MAX: usize = 8 * MESSAGE_BYTES_MAX;

/// Prints the findings of a dry run, prompts to confirm its deletions, and restricts pruning to those.
pub(crate) async fn with_deletions_approved(
    global: &Global,
    request: ApplyRequest,
) -> Result<(Shown, ApplyRequest), Failure> {
    let dry_run_request = ApplyRequest {
        dry_run: true,
        ..request.clone()
    };
    let preview = send(global, dry_run_request).await?;
    let shown = Shown::print(global, impact::of_results(&preview));
    let is_deleted = |one: &&ApplyResult| one.outcome() == Outcome::Deleted;
    let deleted: Vec<_> = preview.results.iter().filter(is_deleted).collect();
    if deleted.is_empty() {
        // Only pruning reports what stays without a document. An empty list would allow any deletion.
        let request = ApplyRequest {
            prune: preview.results.iter().any(|one| one.source.is_empty()),
            prunable: vec!["nothing".to_owned()],
            ..request
        };
        return Ok((shown, request));
    }
    let name = |one: &&ApplyResult| format!("{} {:?}", one.kind, one.name);
    let names: Vec<_> = deleted.iter().map(name).collect();
    output::require_confirmation(global, &format!("delete {}", names.join(", ")))?;
    let key = |one: &&ApplyResult| format!("{}/{}", one.kind, one.id);
    let request = ApplyRequest {
        prunable: deleted.iter().map(key).collect(),
        ..request
    };
    Ok((shown, request))
}

/// Applies documents that a command has made, whose lines mean nothing to the user.
pub(crate) async fn send(global: &Global, request: ApplyRequest) -> Result<ApplyResponse, Failure> {
    let mut response = send_files(global, request).await?;
    for notice in response.results.iter_mut().flat_map(|one| &mut one.notices) {
        notice.line = 0;
    }
    Ok(response)
}

pub(crate) async fn send_files(
    global: &Global,
    mut request: ApplyRequest,
) -> Result<ApplyResponse, Failure> {
    let Some(mut client) = prepare(global, &mut request).await? else {
        return Ok(ApplyResponse::default());
    };
    Ok(client.apply(request).await?.into_inner())
}

/// Removes the tests from a request, and returns a client for it unless nothing is left to send.
pub(crate) async fn prepare(
    global: &Global,
    request: &mut ApplyRequest,
) -> Result<Option<ApiServiceClient<Cluster>>, Failure> {
    let had_files = !request.documents.is_empty();
    remove_tests(&mut request.documents)?;
    if had_files && request.documents.is_empty() {
        output::note("note: the files have only tests, which `tidegate test` runs");
        return Ok(None);
    }
    check_size(&request.documents, MESSAGE_BYTES_MAX)?;
    let mut global = global.clone();
    if request.batch && !global.has_explicit_timeout {
        global.timeout = BATCH_TIMEOUT;
    }
    // Documents may be larger than the default message size, on the way there and back.
    let apis = ApiServiceClient::new(connection::connect(&global).await?)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
        .max_decoding_message_size(RESPONSE_BYTES_MAX);
    Ok(Some(apis))
}

/// Stores manifests that a command has made, and prints the outcomes.
pub(crate) async fn store(
    global: &Global,
    text_documents: Vec<TextDocument>,
) -> Result<(), Failure> {
    let request = ApplyRequest {
        environment: global.environment.clone(),
        text_documents,
        idempotency_key: idempotency_key(),
        ..ApplyRequest::default()
    };
    print(global, &send(global, request).await?, false)
}

/// Prints the findings, and the outcome for each document.
pub(crate) fn print(
    global: &Global,
    response: &ApplyResponse,
    dry_run: bool,
) -> Result<(), Failure> {
    print_after(global, Shown::default(), response, dry_run)
}

/// Like [`print()`], without the findings that were `shown` in advance.
pub(crate) fn print_after(
    global: &Global,
    shown: Shown,
    response: &ApplyResponse,
    dry_run: bool,
) -> Result<(), Failure> {
    shown.update(global, impact::of_results(response));
    match global.output {
        Format::Json | Format::Yaml => {
            output::one(global.output, &response.results.iter().map(value).collect())
        }
        Format::Table | Format::Wide => {
            for result in &response.results {
                output::line(&sentence(result, dry_run))?;
                warn(result);
            }
            Ok(())
        }
    }
}

pub(crate) fn warn(result: &ApplyResult) {
    for notice in &result.notices {
        let prefix = match notice.line {
            0 => "warning: ".to_owned(),
            line => format!("{}: warning: ", notices::location(&result.source, line)),
        };
        output::note(&notices::text(&prefix, notice));
    }
}

pub(crate) fn sentence(result: &ApplyResult, dry_run: bool) -> String {
    let outcome = render::apply_outcome(result);
    let mut text = format!("{} {} {outcome}", result.kind, result.name);
    if let Some(deployment) = &result.deployment {
        text.push_str(&format!(", {}", render::deployment_outcome(deployment)));
    }
    if dry_run {
        text.push_str(" (dry run)");
    }
    text
}

/// Adds what an import has noticed to the result of its API.
pub(crate) fn add_notices(response: &mut ApplyResponse, notices: Vec<tidegate_model::Notice>) {
    if let Some(api) = response.results.first_mut() {
        api.notices.extend(
            notices
                .into_iter()
                .map(|notice| notices::from_model(notice, 0)),
        );
    }
}

/// Returns a result with its findings, as `-o json` prints it.
pub(crate) fn value(result: &ApplyResult) -> Value {
    let impact = result.impact.as_ref();
    let needs_flag = impact.is_some_and(|one| one.needs_allow_breaking);
    let value = findings::add(render::apply_result(result), impact);
    output::merge(value, json!({"needsAllowBreaking": needs_flag}))
}
