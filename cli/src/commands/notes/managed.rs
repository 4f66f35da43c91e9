//! Warns before a command changes an object that Terraform, the Kubernetes operator or a Gateway API controller manages.

use std::time::Duration;

use tidegate_model::Kind;
use tidegate_proto::admin::v1::{
    GetManagerRequest, automation_service_client::AutomationServiceClient,
};

use crate::{
    args::{
        ApplicationCommand, Command, Global, GroupCommand, McpCommand, MemberCommand, PlanCommand,
        ResourceRef, SubscriptionCommand,
    },
    commands::{kinds, routing},
    connection::connect,
    output,
};

/// A warning must not hold up a command during an incident.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Prints the warning. A failure is left to the command itself.
pub(crate) async fn warn(global: &Global, command: &Command) {
    let Some((kind, object)) = changed_object(command) else {
        return;
    };
    let request = GetManagerRequest {
        environment: global.environment.clone(),
        kind: kind.to_owned(),
        object: object.clone(),
    };
    let manager = async {
        if let Some(kind) = kinds::find(kind).filter(|kind| routing::is_routing(kind)) {
            let resource = kind.client.get(global, object.clone()).await.ok()?;
            return routing::controller(&resource).map(str::to_owned);
        }
        let mut client = AutomationServiceClient::new(connect(global).await.ok()?);
        Some(
            client
                .get_manager(request)
                .await
                .ok()?
                .into_inner()
                .managed_by,
        )
    };
    if let Ok(Some(manager)) = tokio::time::timeout(TIMEOUT, manager).await
        && !manager.is_empty()
    {
        output::note(&format!(
            "warning: {kind} {object:?} is managed by {manager}, which may undo this change"
        ));
    }
}

/// Returns the kind and the name of the object whose specification a command overrides. For `apply` the node warns.
fn changed_object(command: &Command) -> Option<(&'static str, String)> {
    let (kind, name) = match command {
        Command::Edit(args) => {
            let named = ResourceRef::from_args(
                args.name.clone(),
                args.name_behind_kind.clone(),
                args.kind,
                |_| true,
            )
            .ok()?;
            return Some((named.kind.name, named.name));
        }
        Command::Delete(args) => (args.kind.name, &args.name),
        Command::Start(named) => (named.kind.name, &named.name),
        Command::Stop(args) | Command::Undeploy(args) => (args.what.kind.name, &args.what.name),
        Command::Mcp(McpCommand::Generate(args)) => (Kind::Api.name(), &args.api),
        Command::Rollback(args) => (Kind::Api.name(), &args.api),
        Command::Publish { api, .. } | Command::Unpublish { api } => (Kind::Api.name(), api),
        Command::Plan(
            PlanCommand::Publish(args)
            | PlanCommand::Deprecate(args)
            | PlanCommand::Close { args, .. },
        ) => (Kind::Api.name(), &args.api),
        Command::Member(
            MemberCommand::Add { target, .. } | MemberCommand::Remove { target, .. },
        ) => [
            (Kind::Api, &target.api),
            (Kind::Application, &target.application),
            (Kind::UserGroup, &target.group),
        ]
        .into_iter()
        .find_map(|(kind, name)| Some((kind.name(), name.as_ref()?)))?,
        Command::App(ApplicationCommand::Delete { name }) => (Kind::Application.name(), name),
        Command::Group(GroupCommand::Delete { name }) => (Kind::UserGroup.name(), name),
        Command::Subscription(
            SubscriptionCommand::Close(subscription)
            | SubscriptionCommand::Update { subscription, .. },
        ) => (Kind::Subscription.name(), &subscription.id),
        _ => return None,
    };
    Some((kind, name.clone()))
}
