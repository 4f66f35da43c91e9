//! The `status` command, and the health in lists of APIs.

use std::{collections::HashMap, time::Duration};

use serde_json::{Value, json};
use tidegate_proto::admin::v1::{
    ApiHealth, Health, HealthCause, HealthReason, ListApiHealthRequest, RegionCluster,
    api_health_service_client::ApiHealthServiceClient,
};

use super::service;
use crate::{
    args::{Format, Global, Reads},
    commands::{
        client::{MESSAGE_BYTES_MAX, PAGE_SIZE, all_pages},
        routing,
    },
    connection,
    failure::Failure,
    output::{self, Column, column, wide},
};

/// How long a list of APIs waits for their health.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

const COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("HEALTH", "summary"),
    column("REGION", "region"),
    wide("ID", "id"),
    wide("CAUSE", "cause"),
    column("REASON", "message"),
];

const CLUSTER_COLUMNS: &[Column] = &[
    column("KAFKA API", "name"),
    column("REGION", "region"),
    column("TENANT", "tenant"),
    column("ENDPOINT", "endpoint"),
    column("EDGES", "edges"),
    column("CLUSTER ID", "clusterId"),
];

/// Prints the health of one API, gateway or route, or of all, worst first. Gateways and routes follow all APIs.
pub(crate) async fn run(global: &Global, api: Option<String>) -> Result<(), Failure> {
    let ids = match api {
        Some(name) => match service::find(global, &name).await {
            Ok(api) => vec![api.id],
            Err(failure) if failure.is_transient() => return Err(failure),
            Err(failure) => {
                let exists = Box::pin(routing::status::print_named(global, &name)).await?;
                return if exists { Ok(()) } else { Err(failure) };
            }
        },
        None => Vec::new(),
    };
    let mut apis = list(global, &ids).await?;
    apis.sort_by_cached_key(|api| (rank(api.health()), api.name.to_lowercase()));
    let routing = if ids.is_empty() {
        routing::status::read(global).await
    } else {
        None
    };
    if matches!(global.output, Format::Json | Format::Yaml) {
        let routes = routing.iter().flat_map(routing::status::render);
        return output::list(
            global.output,
            COLUMNS,
            apis.iter().map(render).chain(routes).collect(),
        );
    }
    let Some(routing) = routing else {
        return print_tables(global, &apis);
    };
    if !apis.is_empty() {
        print_tables(global, &apis)?;
        output::line("")?;
    }
    routing::status::print(global.output, &routing)
}

/// Prints one row for each reason, and then the clusters of Kafka APIs.
fn print_tables(global: &Global, apis: &[ApiHealth]) -> Result<(), Failure> {
    output::list(global.output, COLUMNS, apis.iter().flat_map(rows).collect())?;
    let clusters: Vec<_> = apis
        .iter()
        .flat_map(|api| {
            api.clusters.iter().map(move |kafka_cluster| {
                output::merge(cluster(kafka_cluster), json!({"name": api.name}))
            })
        })
        .collect();
    if clusters.is_empty() {
        return Ok(());
    }
    output::line("")?;
    output::list(global.output, CLUSTER_COLUMNS, clusters)
}

/// Adds the field `health` to listed APIs. It is null if the node cannot tell.
pub(crate) async fn with_health(global: &Global, rows: Vec<Value>) -> Vec<Value> {
    if rows.is_empty() {
        return rows;
    }
    let listed = list_or_warn(global).await;
    let by_id: HashMap<_, _> = listed
        .iter()
        .map(|api| (api.api_id.as_str(), api))
        .collect();
    let add = |row: Value| {
        let id = row.get("id").and_then(Value::as_str).unwrap_or_default();
        let health = by_id.get(id).map(|api| match global.output {
            Format::Table | Format::Wide => summary(api),
            Format::Json | Format::Yaml => name(api.health()),
        });
        output::merge(row, json!({"health": health}))
    };
    rows.into_iter().map(add).collect()
}

/// Warns if APIs of the environment are down or degraded, which the checks of the cluster do not cover.
pub(crate) async fn warn_of_unhealthy(global: &Global) {
    let local = Global {
        reads: Reads::LocalIfCutOff,
        ..global.clone()
    };
    let apis = list_or_warn(&local).await;
    let is_unhealthy = |api: &&ApiHealth| matches!(api.health(), Health::Down | Health::Degraded);
    let unhealthy = apis.iter().filter(is_unhealthy).count();
    if unhealthy > 0 {
        output::note(&format!(
            "warning: APIs that are down or degraded: {unhealthy} of {}; for the causes, run tidegate status{}",
            apis.len(),
            global.environment_flag()
        ));
    }
}

/// Returns the health of all APIs, or none with a warning if the node cannot tell in time.
async fn list_or_warn(global: &Global) -> Vec<ApiHealth> {
    let listed = tokio::time::timeout(LIST_TIMEOUT, list(global, &[])).await;
    let listed = listed.unwrap_or_else(|_| Err(Failure::failed("edges have not reported in time")));
    listed.unwrap_or_else(|failure| {
        output::note(&format!(
            "warning: the health of APIs is unknown: {failure}"
        ));
        Vec::new()
    })
}

pub(crate) async fn list(global: &Global, ids: &[String]) -> Result<Vec<ApiHealth>, Failure> {
    let mut client = ApiHealthServiceClient::new(connection::connect(global).await?)
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    all_pages(async |page_token| {
        let request = ListApiHealthRequest {
            environment: global.environment.clone(),
            api_ids: ids.to_vec(),
            unhealthy_only: false,
            page_size: PAGE_SIZE,
            page_token,
        };
        let page = client.list_api_health(request).await?.into_inner();
        Ok((page.apis, page.next_page_token))
    })
    .await
}

fn rank(health: Health) -> u8 {
    match health {
        Health::Down => 0,
        Health::Degraded | Health::Unspecified => 1,
        Health::Healthy => 2,
        Health::Stopped => 3,
    }
}

fn name(health: Health) -> String {
    health
        .as_str_name()
        .trim_start_matches("HEALTH_")
        .to_lowercase()
}

/// Returns the health for a table, where `healthy` does not stand alone unless it was observed.
fn summary(api: &ApiHealth) -> String {
    let note = match api.reasons.first().map(HealthReason::cause) {
        Some(HealthCause::NoData) => " (no data)",
        Some(HealthCause::NoTraffic) => " (no traffic)",
        Some(HealthCause::Note) if api.health() == Health::Healthy => " (note)",
        _ => "",
    };
    name(api.health()) + note
}

fn render(api: &ApiHealth) -> Value {
    json!({
        "name": api.name,
        "health": name(api.health()),
        "reasons": api.reasons.iter().map(reason).collect::<Vec<_>>(),
        "clusters": api.clusters.iter().map(cluster).collect::<Vec<_>>(),
        "incomplete": api.is_incomplete,
        "id": api.api_id,
    })
}

fn cluster(cluster: &RegionCluster) -> Value {
    let [region, tenant, id] = [&cluster.region, &cluster.tenant, &cluster.cluster_id]
        .map(|text| Some(text).filter(|text| !text.is_empty()));
    json!({"region": region, "tenant": tenant, "endpoint": cluster.endpoint, "clusterId": id, "edges": cluster.edges})
}

fn reason(reason: &HealthReason) -> Value {
    json!({
        "region": Some(&reason.region).filter(|region| !region.is_empty()),
        "cause": reason.cause().as_str_name().trim_start_matches("HEALTH_CAUSE_"),
        "message": reason.message,
        "health": name(reason.health()),
    })
}

fn rows(api: &ApiHealth) -> Vec<Value> {
    let row = json!({"name": api.name, "summary": summary(api), "id": api.api_id});
    if api.reasons.is_empty() {
        return vec![row];
    }
    api.reasons
        .iter()
        .map(|cause| output::merge(reason(cause), &row))
        .collect()
}
