//! Reads scores from the control plane.

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_proto::admin::v1::{
    GetScoreRequest, ListScoresRequest, ScoreReport, ScoreSummary,
    score_service_client::ScoreServiceClient, scored_document::Type,
};
use tidegate_score::{Finding, Position, Range};

use crate::{
    args::Global,
    commands::client::{MESSAGE_BYTES_MAX, PAGE_SIZE},
    connection::{self, Cluster},
    failure::Failure,
    output::{self, Column, column, wide},
};

#[derive(Serialize)]
struct ScoreRow {
    #[serde(flatten)]
    summary: Value,
    id: String,
    name: String,
}

const COLUMNS: &[Column] = &[
    column("API", "name"),
    column("SCORE", "score"),
    column("ERRORS", "errors"),
    column("WARNINGS", "warnings"),
    column("INFOS", "infos"),
    column("HINTS", "hints"),
    wide("ID", "id"),
];

pub(super) async fn client(global: &Global) -> Result<ScoreServiceClient<Cluster>, Failure> {
    let client = ScoreServiceClient::new(connection::connect(global).await?);
    Ok(client.max_decoding_message_size(MESSAGE_BYTES_MAX))
}

pub(super) async fn report(global: &Global, api: &str) -> Result<ScoreReport, Failure> {
    let request = GetScoreRequest {
        environment: global.environment.clone(),
        api: api.to_owned(),
    };
    Ok(client(global).await?.get_score(request).await?.into_inner())
}

/// Returns the findings and the score of a report, and prints a note for what it leaves out.
pub(super) fn findings(report: ScoreReport) -> (Vec<Finding>, u32) {
    let mut findings = Vec::new();
    for document in report.documents {
        let kind = if document.r#type() == Type::Definition {
            "API"
        } else {
            "page"
        };
        let source = format!("{kind} {}", document.name);
        let ScoreSummary {
            errors,
            warnings,
            infos,
            hints,
            ..
        } = document.summary.unwrap_or_default();
        let mut listed = document.findings;
        // Nodes of 0.4.0 list some findings separately.
        listed.extend(document.advisory_findings);
        let all = (errors + warnings + infos + hints) as usize;
        if !document.error.is_empty() {
            output::note(&output::printable(&format!(
                "warning: {source} is not scored: {}",
                document.error
            )));
        } else if listed.len() < all {
            output::note(&output::printable(&format!(
                "note: {source} has {all} findings, and {} are listed",
                listed.len()
            )));
        }
        listed.sort_by_key(|found| (found.start_line, found.start_character));
        findings.extend(listed.into_iter().map(|found| Finding {
            severity: u8::try_from(found.severity - 1).unwrap_or_default().into(),
            range: Range {
                start: Position {
                    line: found.start_line,
                    character: found.start_character,
                },
                end: Position {
                    line: found.end_line,
                    character: found.end_character,
                },
            },
            documentation_url: Some(found.documentation_url).filter(|url| !url.is_empty()),
            code: found.rule,
            path: found.path,
            message: found.message,
            source: source.clone(),
        }));
    }
    (findings, report.summary.unwrap_or_default().score)
}

pub(super) async fn list(global: &Global) -> Result<(), Failure> {
    let (mut client, mut rows) = (client(global).await?, Vec::new());
    loop {
        let request = ListScoresRequest {
            environment: global.environment.clone(),
            page_size: PAGE_SIZE,
            skip: u32::try_from(rows.len()).unwrap_or(u32::MAX),
            lowest_first: true,
        };
        let page = client.list_scores(request).await?.into_inner();
        // The order is not final until all are scored. The call has waited, so this does not spin.
        if page.pending > 0 {
            note_pending(page.pending, page.total_size);
            continue;
        }
        let is_last =
            page.apis.is_empty() || rows.len() + page.apis.len() >= page.total_size as usize;
        rows.extend(page.apis.into_iter().map(|api| {
            json!(ScoreRow {
                summary: summary(api.summary),
                id: api.api_id,
                name: api.api_name
            })
        }));
        if is_last {
            return output::list(global.output, COLUMNS, rows);
        }
    }
}

pub(super) fn note_pending(pending: u32, total: u32) {
    if output::is_stderr_terminal() {
        output::note(&format!("scoring: {pending} of {total} APIs left"));
    }
}

pub(super) fn summary(summary: Option<ScoreSummary>) -> Value {
    summary.map_or(Value::Null, |ScoreSummary { score, errors, warnings, infos, hints }| {
        json!({"score": score, "errors": errors, "warnings": warnings, "infos": infos, "hints": hints})
    })
}
