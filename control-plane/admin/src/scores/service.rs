//! The `ScoreService` handlers.

use std::sync::Arc;

use tidegate_control_access::Principal;
use tidegate_control_score::{Job, Rules, overview, pages_of};
use tidegate_model::access::Action;
use tidegate_proto::admin::v1::{
    ApiScore, GetScoreRequest, ListScoresRequest, ListScoresResponse, ScoreReport,
    TryRulesetRequest, TryRulesetResponse, score_service_server, scored_document::Type,
};
use tidegate_state::StateReader;
use tidegate_telemetry::{clock::now_ms, tasks::Tasks};
use tonic::{Request, Response, Status};

use super::{
    gate::{minimum, score_in_time},
    table::{Selection, Tables, count},
    trial,
};
use crate::{
    AdminError, Call, Store, authorization::require_api, environment, lookup, page, pages,
};

/// Findings quote a definition, and the rules of a trial can ask anything about it.
const FINDINGS_PERMISSION: &str = "GATEWAY_DEFINITION";

/// Serves `tidegate.admin.v1.ScoreService`.
#[derive(Debug)]
pub(crate) struct ScoreService {
    store: Store,
    tables: Tables,
}

impl ScoreService {
    pub(crate) fn new(store: Store, tasks: Tasks) -> Self {
        Self {
            tables: Tables::new(store.clone(), tasks),
            store,
        }
    }

    async fn report(
        &self,
        call: &Call,
        environment: String,
        api: String,
        rules: impl FnOnce(&dyn StateReader, &str) -> Result<Rules, AdminError> + Send + 'static,
    ) -> Result<ScoreReport, AdminError> {
        let read = self
            .store
            .read_as(call, move |state, principal, _revision| {
                let stored = lookup::api(state, &environment, &api)?.value;
                require_api(principal, &environment, &stored.id, &api)?
                    .require(FINDINGS_PERMISSION, Action::Read)?;
                let sees_pages = pages::may_read(principal, &environment, &stored.id)?;
                let mut hidden = Vec::new();
                for (_, id) in pages_of(state, &environment, &stored.id)? {
                    if pages::may_read_page(state, principal, &environment, &id)? != Some(true) {
                        hidden.push(id);
                    }
                }
                let job = Job::read(
                    state,
                    &environment,
                    stored,
                    Arc::new(rules(state, &environment)?),
                )?;
                Ok((job, sees_pages, hidden, minimum(state, &environment)?))
            });
        let (job, sees_pages, hidden, minimum_score) = read.await?;
        let mut report = score_in_time(self.store.scorer(), call, job).await?;
        report.documents.retain(|one| {
            one.r#type() == Type::Definition || (sees_pages && !hidden.contains(&one.page_id))
        });
        Ok(ScoreReport {
            time_ms: now_ms(),
            minimum_score,
            ..report
        })
    }
}

#[tonic::async_trait]
impl score_service_server::ScoreService for ScoreService {
    async fn get_score(
        &self,
        request: Request<GetScoreRequest>,
    ) -> Result<Response<ScoreReport>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let rules =
            |state: &dyn StateReader, environment: &str| Ok(Rules::read(state, environment)?);
        let report = self.report(&call, environment(&body.environment)?, body.api, rules);
        Ok(Response::new(report.await?))
    }

    async fn list_scores(
        &self,
        request: Request<ListScoresRequest>,
    ) -> Result<Response<ListScoresResponse>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let environment = environment(&body.environment)?;
        let read = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                let rules = [Rules::read(state, &environment)?];
                select(state, principal, environment, "DEFINITION", rules)
            });
        let (selection, minimum_score) = read.await?;
        let mut rows = self.tables.rows(&call, selection).await?;
        let sign = if body.lowest_first { 1 } else { -1 };
        rows.sort_by_cached_key(|row| {
            let order = row.scores[0].map_or(i64::MAX, |summary| sign * i64::from(summary.score));
            (order, row.name.to_lowercase())
        });
        let overview = overview(rows.iter().filter_map(|row| row.scores[0]));
        let pending = count(rows.iter().filter(|row| row.is_pending()).count());
        let (rows, total_size) = page::by_offset(rows, body.skip, body.page_size);
        let apis = rows.into_iter().map(|row| ApiScore {
            api_id: row.id,
            api_name: row.name,
            summary: row.scores[0],
        });
        Ok(Response::new(ListScoresResponse {
            apis: apis.collect(),
            total_size,
            overview,
            pending,
            minimum_score,
        }))
    }

    async fn try_ruleset(
        &self,
        request: Request<TryRulesetRequest>,
    ) -> Result<Response<TryRulesetResponse>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let environment = environment(&body.environment)?;
        if !body.api.is_empty() {
            let api = body.api.clone();
            let rules = move |state: &dyn StateReader, environment: &str| {
                trial::rules(state, environment, &body)
            };
            let report = Some(self.report(&call, environment, api, rules).await?);
            return Ok(Response::new(TryRulesetResponse {
                report,
                ..TryRulesetResponse::default()
            }));
        }
        let read = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                let rules = [
                    Rules::read(state, &environment)?,
                    trial::rules(state, &environment, &body)?,
                ];
                select(state, principal, environment, FINDINGS_PERMISSION, rules)
            });
        let (selection, minimum) = read.await?;
        let rows = self.tables.rows(&call, selection).await?;
        Ok(Response::new(trial::compare(rows, minimum)))
    }
}

/// Selects the APIs in which the caller may read under `permission`. Also returns the minimum score.
fn select<const N: usize>(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: String,
    permission: &str,
    rules: [Rules; N],
) -> Result<(Selection<N>, u32), AdminError> {
    lookup::environment(state, &environment)?;
    let (visible, minimum) = (
        principal.visible_apis(&environment, permission)?,
        minimum(state, &environment)?,
    );
    Ok((
        Selection {
            environment,
            visible,
            rules: rules.map(Arc::new),
        },
        minimum,
    ))
}
