//! The scores of APIs.

use http::Method;
use schemars::JsonSchema;
use serde::Serialize;
use tidegate_model::ErrorCode;
use tidegate_proto::admin::v1::{
    self as proto, GetScoreRequest, ListScoresRequest, score_finding, scored_document::Type,
};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations};
use crate::{
    caller::Caller,
    input::{Input, Nothing},
    operation::Operation,
    paging::{Page, Paging},
    response::{Accepted, Entity, Found},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "triggerApiScoring",
            (Method::POST, "/apis/{apiId}/scoring/_evaluate"),
            "Scores an API, which reading its score also does",
            evaluate,
        )?,
        Operation::new(
            "getApiScoring",
            (Method::GET, "/apis/{apiId}/scoring"),
            "Returns the score and the findings of the draft and the pages of an API",
            report,
        )?,
        Operation::new(
            "getApisScoring",
            (Method::GET, "/scoring/apis"),
            "Lists the APIs by score, highest first",
            list,
        )?,
        Operation::new(
            "getScoringOverview",
            (Method::GET, "/scoring/overview"),
            "Returns the mean score of the APIs, and the sums of their findings",
            overview,
        )?,
    ])
}

/// A score and the numbers of findings.
#[derive(Debug, Serialize, JsonSchema)]
struct ScoringSummary {
    /// From 0 to 1, with two decimals.
    score: f64,
    all: u64,
    errors: u32,
    warnings: u32,
    infos: u32,
    hints: u32,
}

impl From<proto::ScoreSummary> for ScoringSummary {
    fn from(
        proto::ScoreSummary {
            score,
            errors,
            warnings,
            infos,
            hints,
        }: proto::ScoreSummary,
    ) -> Self {
        let all = [errors, warnings, infos, hints].map(u64::from).iter().sum();
        Self {
            score: f64::from(score) / 100.0,
            all,
            errors,
            warnings,
            infos,
            hints,
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct ApiScoring {
    created_at: Timestamp,
    summary: ScoringSummary,
    assets: Vec<ScoringAsset>,
}

impl Entity for ApiScoring {}

/// The definition, or a page.
#[derive(Debug, Serialize, JsonSchema)]
struct ScoringAsset {
    name: String,
    /// `GRAVITEE_DEFINITION`, `SWAGGER` or `ASYNCAPI`.
    #[serde(rename = "type")]
    kind: &'static str,
    /// At most 1,000: the most serious ones.
    diagnostics: Vec<ScoringDiagnostic>,
    /// Why it cannot be read. It does not count then.
    errors: Vec<ScoringError>,
}

#[derive(Debug, Serialize, JsonSchema)]
struct ScoringDiagnostic {
    /// `ERROR`, `WARN`, `INFO` or `HINT`.
    severity: &'static str,
    range: ScoringRange,
    rule: String,
    message: String,
    /// Field names and list indexes, joined by dots.
    path: String,
}

#[derive(Debug, Serialize, JsonSchema)]
struct ScoringRange {
    start: ScoringPosition,
    end: ScoringPosition,
}

/// Counted from 0.
#[derive(Debug, Serialize, JsonSchema)]
struct ScoringPosition {
    line: u32,
    character: u32,
}

#[derive(Debug, Serialize, JsonSchema)]
struct ScoringError {
    code: &'static str,
    path: Vec<String>,
    message: String,
}

impl From<proto::ScoredDocument> for ScoringAsset {
    fn from(document: proto::ScoredDocument) -> Self {
        let kind = match document.r#type() {
            Type::Openapi => "SWAGGER",
            Type::Asyncapi => "ASYNCAPI",
            Type::Definition | Type::Unspecified => "GRAVITEE_DEFINITION",
        };
        let error = Some(document.error).filter(|error| !error.is_empty());
        let error = error.map(|message| ScoringError {
            code: "parser",
            path: Vec::new(),
            message,
        });
        Self {
            name: document.name,
            kind,
            diagnostics: document.findings.into_iter().map(Into::into).collect(),
            errors: Vec::from_iter(error),
        }
    }
}

impl From<proto::ScoreFinding> for ScoringDiagnostic {
    fn from(finding: proto::ScoreFinding) -> Self {
        use score_finding::Severity;
        let position = |line, character| ScoringPosition { line, character };
        Self {
            severity: match finding.severity() {
                Severity::Error | Severity::Unspecified => "ERROR",
                Severity::Warning => "WARN",
                Severity::Info => "INFO",
                Severity::Hint => "HINT",
            },
            range: ScoringRange {
                start: position(finding.start_line, finding.start_character),
                end: position(finding.end_line, finding.end_character),
            },
            rule: finding.rule,
            message: finding.message,
            path: finding.path.join("."),
        }
    }
}

async fn report(caller: Caller, input: Input<OfApi>) -> Result<Found<ApiScoring>, Problem> {
    let request = GetScoreRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
    };
    let report = caller.scores().get_score(request).await?.into_inner();
    Ok(Found(ApiScoring {
        created_at: Timestamp(report.time_ms),
        summary: report.summary.unwrap_or_default().into(),
        assets: report.documents.into_iter().map(Into::into).collect(),
    }))
}

#[derive(Debug, Serialize, JsonSchema)]
struct ScoringTrigger {
    /// `SUCCESS`, or `PENDING` if it takes longer than the request.
    status: &'static str,
}

impl Entity for ScoringTrigger {}

async fn evaluate(
    caller: Caller,
    input: Input<OfApi>,
) -> Result<Accepted<ScoringTrigger>, Problem> {
    let status = match report(caller, input).await {
        Ok(_) => "SUCCESS",
        Err(problem) if problem.code() == Some(ErrorCode::ScorePending) => "PENDING",
        Err(problem) => return Err(problem),
    };
    Ok(Accepted(ScoringTrigger { status }))
}

/// An API. It has no score while that is pending.
#[derive(Debug, Serialize, JsonSchema)]
struct ScoredApi {
    id: String,
    name: String,
    #[serde(flatten)]
    summary: Option<ScoringSummary>,
}

async fn list(
    caller: Caller,
    input: Input<Nothing, Paging>,
) -> Result<Found<Page<ScoredApi>>, Problem> {
    let found = scores(&caller, input.query.skip(), input.query.size()).await?;
    let apis = found.apis.into_iter().map(|api| ScoredApi {
        id: api.api_id,
        name: api.api_name,
        summary: api.summary.map(Into::into),
    });
    Ok(Found(Page::new(
        &caller,
        input.query,
        apis.collect(),
        found.total_size,
    )))
}

/// An environment. It has no score without a scored API.
#[derive(Debug, Serialize, JsonSchema)]
struct ScoringOverview {
    id: String,
    #[serde(flatten)]
    summary: Option<ScoringSummary>,
    /// The number of APIs that are still being scored, and not included.
    pending: u32,
}

impl Entity for ScoringOverview {}

async fn overview(
    caller: Caller,
    _input: Input<Nothing>,
) -> Result<Found<ScoringOverview>, Problem> {
    let found = scores(&caller, 0, 1).await?;
    Ok(Found(ScoringOverview {
        id: caller.environment,
        summary: found.overview.map(Into::into),
        pending: found.pending,
    }))
}

async fn scores(
    caller: &Caller,
    skip: u32,
    page_size: u32,
) -> Result<proto::ListScoresResponse, Problem> {
    let request = ListScoresRequest {
        environment: caller.environment.clone(),
        page_size,
        skip,
        lowest_first: false,
    };
    Ok(caller.scores().list_scores(request).await?.into_inner())
}
