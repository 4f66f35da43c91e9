//! `quota list|describe|reset`.

use tidegate_proto::admin::v1::{
    GetQuotaRequest, ListQuotasRequest, ResetQuotaRequest, quota_service_client::QuotaServiceClient,
};

use crate::{
    args::{Global, QuotaCommand},
    connection,
    failure::Failure,
    output, render,
};

pub(super) async fn run(global: &Global, command: QuotaCommand) -> Result<(), Failure> {
    match command {
        QuotaCommand::List { text, limit } => list(global, text, limit).await,
        QuotaCommand::Describe { key } => describe(global, key).await,
        QuotaCommand::Reset { key } => reset(global, key).await,
    }
}

async fn list(global: &Global, text: Option<String>, limit: u32) -> Result<(), Failure> {
    let mut quotas = QuotaServiceClient::new(connection::connect(global).await?);
    let request = ListQuotasRequest {
        environment: global.environment.clone(),
        text: text.unwrap_or_default(),
        limit,
    };
    let listed = quotas.list_quotas(request).await?.into_inner();
    let rows: Vec<_> = listed.quotas.iter().map(render::quota).collect();
    let shown = rows.len();
    output::list(global.output, render::QUOTA_COLUMNS, rows)?;
    if listed.total > u64::try_from(shown).unwrap_or(u64::MAX) {
        output::note(&format!("{shown} of {} counters", listed.total));
    }
    for node in listed.silent_nodes {
        output::note(&format!(
            "node {node} is not responding: its counters are missing"
        ));
    }
    Ok(())
}

async fn describe(global: &Global, key: String) -> Result<(), Failure> {
    let mut quotas = QuotaServiceClient::new(connection::connect(global).await?);
    let request = GetQuotaRequest {
        environment: global.environment.clone(),
        key,
    };
    let quota = quotas.get_quota(request).await?.into_inner();
    output::one(global.output, &render::described_quota(&quota))
}

async fn reset(global: &Global, key: String) -> Result<(), Failure> {
    output::confirm(global, &format!("reset the counter {key}"))?;
    let mut quotas = QuotaServiceClient::new(connection::connect(global).await?);
    let request = ResetQuotaRequest {
        environment: global.environment.clone(),
        key,
    };
    let response = quotas.reset_quota(request).await?.into_inner();
    let before = response.before.unwrap_or_default();
    let sentence = format!(
        "counter {} reset; {} tokens were spent",
        if before.name.is_empty() {
            &before.id
        } else {
            &before.name
        },
        before.spent
    );
    let value = serde_json::json!({ "before": render::quota(&before) });
    output::outcome(global.output, &sentence, &value)
}
