//! `history` and `compare`.

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_proto::admin::v1::{AssetKind, CompareApiRequest, Deployment, ListDeploymentsRequest};

use crate::{
    args::{Format, Global, ResourceRef},
    commands::{
        apis::{self, assets},
        client::{PAGE_SIZE, all_pages},
    },
    failure::Failure,
    output::{self, column},
    render,
};

#[derive(Serialize)]
struct HistoryRow {
    #[serde(flatten)]
    deployment: Value,
    rollout: Option<String>,
}

pub(crate) async fn history(global: &Global, target: ResourceRef) -> Result<(), Failure> {
    let deployments = all(global, target.kind.asset, &target.name).await?;
    let mut rows: Vec<_> = deployments.iter().map(render::deployment).collect();
    let mut columns = render::DEPLOYMENT_COLUMNS.to_vec();
    columns.push(column("ROLLOUT", "rollout"));
    if matches!(global.output, Format::Table | Format::Wide) {
        for (row, deployment) in rows.iter_mut().zip(&deployments) {
            *row = json!(HistoryRow {
                deployment: row.take(),
                rollout: rollout_cell(deployment)
            });
        }
    }
    output::list(global.output, &columns, rows)
}

fn rollout_cell(deployment: &Deployment) -> Option<String> {
    match deployment.withdrawn_reason.as_str() {
        "" => deployment.rolling_out.then(|| "rolling out".to_owned()),
        reason => Some(format!("rolled back: {reason}")),
    }
}

pub(super) async fn all(
    global: &Global,
    asset: Option<AssetKind>,
    name: &str,
) -> Result<Vec<Deployment>, Failure> {
    if let Some(kind) = asset {
        return assets::history(global, kind, name).await;
    }
    let mut client = apis::client(global).await?;
    all_pages(async |page_token| {
        let request = ListDeploymentsRequest {
            environment: global.environment.clone(),
            api: name.to_owned(),
            page_size: PAGE_SIZE,
            page_token,
        };
        let page = client.list_deployments(request).await?.into_inner();
        Ok((page.deployments, page.next_page_token))
    })
    .await
}

pub(crate) async fn compare(
    global: &Global,
    api: String,
    from: Option<u64>,
    to: u64,
) -> Result<(), Failure> {
    let from = match from {
        Some(number) => number,
        None => live_number(global, &api).await?,
    };
    let request = CompareApiRequest {
        environment: global.environment.clone(),
        api,
        from,
        to,
    };
    let compared = apis::client(global)
        .await?
        .compare_api(request)
        .await?
        .into_inner();
    let differences: Vec<_> = compared
        .differences
        .iter()
        .map(render::difference)
        .collect();
    match global.output {
        Format::Json | Format::Yaml => output::one(
            global.output,
            &json!({ "from": from, "to": to, "differences": differences }),
        ),
        Format::Table | Format::Wide if differences.is_empty() => output::line("no differences"),
        Format::Table | Format::Wide => output::line(compared.text.trim_end()),
    }
}

async fn live_number(global: &Global, api: &str) -> Result<u64, Failure> {
    match apis::find(global, api).await?.deployment_number {
        0 => Err(Failure::failed(format!(
            "{api} was never deployed: pass --from and --to"
        ))),
        number => Ok(number),
    }
}
