//! Names the edges that a withdrawal of access or a deployment has not reached. The exit code stays 0: the change is stored.

use serde_json::{Value, json};
use tidegate_model::Kind;
use tidegate_proto::admin::v1::{
    ListEnvironmentsRequest, ListUnreachedEdgesRequest, ListUnreachedEdgesResponse,
    edge_service_client::EdgeServiceClient, environment_service_client::EnvironmentServiceClient,
};

use crate::{
    args::{
        ApplicationCommand, CertificateCommand, ClusterCommand, Command, Global, KeyCommand,
        PlanCommand, RolloutCommand, RotateCommand, SubscriptionCommand, WebhookCommand,
    },
    connection::connect,
    failure::Failure,
    output,
};

/// The kinds whose deletion changes what edges serve.
const SERVED_KINDS: [Kind; 9] = [
    Kind::Api,
    Kind::Application,
    Kind::Subscription,
    Kind::SharedPolicyGroup,
    Kind::Dictionary,
    Kind::Organization,
    Kind::Certificate,
    Kind::Gateway,
    Kind::Route,
];

/// The edges that a command reports if they lack its change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Edges {
    All,
    /// For a command that was not asked to wait.
    Disconnected,
    /// For a command that changes every environment.
    DisconnectedInCluster,
}

/// Returns `None` for a command that neither waits for edges nor can withdraw access.
pub(crate) fn edges_to_check(command: &Command) -> Option<Edges> {
    let (is_dry_run, waits) = match command {
        Command::Apply(args) if args.deploy || args.managed.prune => {
            (args.dry_run, args.wait.is_enabled())
        }
        Command::Deploy(args) => (args.dry_run, args.wait.is_enabled()),
        Command::Rollback(args) => (args.dry_run, args.wait.is_enabled()),
        Command::Cluster(ClusterCommand::Rotate(RotateCommand::Secrets { .. })) => {
            return Some(Edges::DisconnectedInCluster);
        }
        Command::Edit(args) => (args.dry_run, false),
        Command::Migrate(args) => (args.dry_run, false),
        Command::Rollout(
            RolloutCommand::Abort { wait, .. } | RolloutCommand::Promote { wait, .. },
        ) => (false, *wait),
        Command::Stop(args) | Command::Undeploy(args) => (args.dry_run, true),
        Command::Delete(args) if SERVED_KINDS.map(Kind::name).contains(&args.kind.name) => {
            (args.dry_run, true)
        }
        Command::Plan(PlanCommand::Close { dry_run, .. }) => (*dry_run, true),
        Command::Subscription(SubscriptionCommand::Transfer(args)) => (args.dry_run, true),
        Command::Subscription(
            SubscriptionCommand::Pause(_)
            | SubscriptionCommand::Close(_)
            | SubscriptionCommand::Update { .. }
            | SubscriptionCommand::Webhook(WebhookCommand::Stop(_)),
        )
        | Command::Key(
            KeyCommand::Revoke { .. } | KeyCommand::Expire { .. } | KeyCommand::Renew { .. },
        )
        | Command::App(ApplicationCommand::Delete { .. })
        | Command::Certificate(CertificateCommand::Renew(_) | CertificateCommand::Revoke { .. })
        | Command::Rollout(RolloutCommand::Status { wait: true, .. }) => (false, true),
        _ => return None,
    };
    let edges = if waits {
        Edges::All
    } else {
        Edges::Disconnected
    };
    (!is_dry_run).then_some(edges)
}

/// Runs a command. If it succeeds, reports the edges that lack its change, in a warning and in its result.
pub(crate) async fn report_after(
    global: &Global,
    edges: Edges,
    command: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let (outcome, mut result) = output::defer(command).await;
    if outcome.is_ok()
        && let Some(unreached) = warn(global, edges).await
    {
        result = result.map(|value| output::merge(value, json!({"unreachedEdges": unreached})));
    }
    let printed = result.map_or(Ok(()), |value| output::one(global.output, &value));
    outcome.and(printed)
}

/// Returns the content of the warning, if there is one.
async fn warn(global: &Global, edges: Edges) -> Option<Value> {
    match list(global, edges).await {
        Ok(listed) if listed.total == 0 => None,
        Ok(listed) => {
            output::note(&warning(&listed));
            let named = listed.edges.iter();
            let named: Vec<_> = named
                .map(|edge| {
 json!({"id": edge.edge_id, "region": edge.region, "connected": edge.connected})
})
                .collect();
            Some(json!({"total": listed.total, "edges": named}))
        }
        Err(failure) => {
            output::note(&format!(
                "warning: cannot tell whether every edge has the change: {failure}"
            ));
            Some(json!({"error": failure.to_string()}))
        }
    }
}

async fn list(global: &Global, edges: Edges) -> Result<ListUnreachedEdgesResponse, Failure> {
    let cluster = connect(global).await?;
    let mut environments = vec![global.environment.clone()];
    if edges == Edges::DisconnectedInCluster {
        let mut client = EnvironmentServiceClient::new(cluster.clone());
        let listed = client
            .list_environments(ListEnvironmentsRequest {})
            .await?
            .into_inner();
        environments = listed
            .environments
            .into_iter()
            .map(|environment| environment.id)
            .collect();
    }
    let mut client = EdgeServiceClient::new(cluster);
    let mut all = ListUnreachedEdgesResponse::default();
    for environment in environments {
        let request = ListUnreachedEdgesRequest {
            environment,
            disconnected_only: edges != Edges::All,
        };
        let listed = client.list_unreached_edges(request).await?.into_inner();
        all.total = all.total.saturating_add(listed.total);
        all.edges.extend(listed.edges);
    }
    Ok(all)
}

fn warning(listed: &ListUnreachedEdgesResponse) -> String {
    let subject = match listed.total {
        1 => "1 edge was".to_owned(),
        total => format!("{total} edges were"),
    };
    let mut lines = vec![format!(
        "warning: {subject} not reached, and may still admit clients by an earlier configuration"
    )];
    for edge in &listed.edges {
        let separator = if edge.region.is_empty() { "" } else { " in " };
        let state = if edge.connected {
            "has not confirmed the change"
        } else {
            "is not connected"
        };
        let name = output::printable(&format!("{}{separator}{}", edge.edge_id, edge.region));
        lines.push(format!("  {name} {state}"));
    }
    lines.join("\n")
}
