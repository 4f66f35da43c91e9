//! Dispatches the `cluster` commands, and runs those for members, status and diagnosis.

use std::process::Command;

use serde_json::json;
use tidegate_proto::admin::v1::{
    AddMemberRequest, DiagnoseRequest, GetStatusRequest, MemberRequest, MembersResponse,
    RaiseFeatureLevelRequest, RepairMembersRequest, ReplaceMemberRequest, TransferLeaderRequest,
    cluster_service_client::ClusterServiceClient, finding::Severity,
};

use super::{Client, backup, formatting, outdated::older_nodes, rotate, secrets};
use crate::{
    args::{BackupCommand, ClusterCommand, Format, Global, RotateCommand},
    commands::{apis, files::programs, tokens::setup_job},
    connection,
    failure::Failure,
    output,
};

pub(crate) async fn run(global: &Global, command: ClusterCommand) -> Result<(), Failure> {
    match command {
        ClusterCommand::Backup {
            command:
                Some(BackupCommand::Verify {
                    files,
                    trust,
                    identity,
                }),
            ..
        } => return backup::verify(global, &files, trust.as_deref(), &identity),
        ClusterCommand::Restore { arguments } => return restore(&arguments),
        _ => {}
    }
    if let ClusterCommand::Replace { node, .. } | ClusterCommand::Remove { node } = command {
        warn_of_lost_analytics(global, node).await?;
    }
    confirm(global, &command)?;
    let mut cluster = ClusterServiceClient::new(connection::connect(global).await?);
    match command {
        ClusterCommand::Status => status(global, &mut cluster).await,
        ClusterCommand::Members => {
            let status = cluster.get_status(GetStatusRequest {}).await?.into_inner();
            let rows = status.members.iter().map(formatting::member).collect();
            output::list(global.output, formatting::MEMBER_COLUMNS, rows)
        }
        ClusterCommand::Add { address } => add(global, &mut cluster, address).await,
        ClusterCommand::Promote { node } => {
            let request = MemberRequest { node_id: node };
            print_voters(&cluster.promote_member(request).await?.into_inner());
            output::done(global.output, "node", &node.to_string(), "votes")
        }
        ClusterCommand::Demote { node } => {
            let request = MemberRequest { node_id: node };
            print_voters(&cluster.demote_member(request).await?.into_inner());
            setup_job::warn_of_voters(global).await;
            output::done(global.output, "node", &node.to_string(), "is a learner")
        }
        ClusterCommand::Replace { node, with } => {
            let request = ReplaceMemberRequest {
                node_id: node,
                with_node: with,
            };
            print_voters(&cluster.replace_member(request).await?.into_inner());
            let what = format!("replaced by node {with}");
            output::done(global.output, "node", &node.to_string(), &what)
        }
        ClusterCommand::Remove { node } => {
            let request = MemberRequest { node_id: node };
            print_voters(&cluster.remove_member(request).await?.into_inner());
            output::done(global.output, "node", &node.to_string(), "removed")
        }
        ClusterCommand::Repair => repair(global, &mut cluster).await,
        ClusterCommand::RaiseLevel => raise_level(global, &mut cluster).await,
        ClusterCommand::TransferLeader { to } => transfer_leader(global, &mut cluster, to).await,
        ClusterCommand::Rotate(command) => run_rotation(global, cluster, command).await,
        ClusterCommand::ExportKey { file } => secrets::export_key(global, cluster, &file).await,
        ClusterCommand::Doctor => doctor(global, &mut cluster).await,
        ClusterCommand::Backup { arguments, .. } => {
            // No timeout: a backup's duration grows with the state.
            let unbounded = connection::connect_unbounded(global).await?;
            backup::create(global, ClusterServiceClient::new(unbounded), &arguments).await
        }
        ClusterCommand::Restore { .. } => Ok(()),
    }
}

async fn run_rotation(
    global: &Global,
    cluster: Client,
    command: RotateCommand,
) -> Result<(), Failure> {
    match command {
        RotateCommand::Ca => rotate::authority(global, cluster).await,
        RotateCommand::SigningKey {
            root_key,
            compromised,
        } => rotate::signing_key(global, cluster, &root_key, compromised).await,
        RotateCommand::Secrets { compromised, write } => {
            secrets::rotate(global, cluster, compromised, write.as_deref()).await
        }
    }
}

async fn repair(global: &Global, cluster: &mut Client) -> Result<(), Failure> {
    let repaired = cluster.repair_members(RepairMembersRequest {}).await?;
    let repaired = repaired.into_inner();
    let value = json!({ "voters": repaired.voters });
    print_voters(&repaired);
    output::outcome(global.output, "membership change completed", &value)
}

async fn warn_of_lost_analytics(global: &Global, node: u64) -> Result<(), Failure> {
    let mut cluster = ClusterServiceClient::new(connection::connect(global).await?);
    let status = cluster.get_status(GetStatusRequest {}).await?.into_inner();
    if status.has_embedded_analytics && status.members.iter().any(|member| member.id == node) {
        output::note(&format!(
            "warning: the statistics and logs that node {node} stores leave the cluster with it; results will name it as missing"
        ));
    }
    Ok(())
}

/// Prompts before connecting, because the prompt blocks the runtime that keeps the connection
/// alive.
fn confirm(global: &Global, command: &ClusterCommand) -> Result<(), Failure> {
    let what = match command {
        ClusterCommand::Replace { node, with } => format!("replace node {node} by node {with}"),
        ClusterCommand::Remove { node } => format!("remove node {node}"),
        ClusterCommand::RaiseLevel => "raise the feature level and prevent downgrades".to_owned(),
        ClusterCommand::Rotate(RotateCommand::SigningKey {
            compromised: true, ..
        }) => "revoke all previous signing keys".to_owned(),
        ClusterCommand::Rotate(RotateCommand::Secrets {
            compromised: true, ..
        }) => "end all sessions and signed IDs that edges have issued".to_owned(),
        _ => return Ok(()),
    };
    output::confirm(global, &what)
}

async fn add(global: &Global, cluster: &mut Client, address: String) -> Result<(), Failure> {
    let request = AddMemberRequest {
        raft_address: address,
    };
    let member = cluster.add_member(request).await?.into_inner();
    if member.role == "learner" {
        output::note(&format!(
            "node {0} is a learner; to promote it: tidegate cluster promote {0}",
            member.id
        ));
    }
    setup_job::warn_of_voters(global).await;
    let row = formatting::member(&member);
    output::list(global.output, formatting::MEMBER_COLUMNS, vec![row])
}

async fn raise_level(global: &Global, cluster: &mut Client) -> Result<(), Failure> {
    let raised = cluster.raise_feature_level(RaiseFeatureLevelRequest {});
    let raised = raised.await?.into_inner();
    let sentence = if raised.after > raised.before {
        format!("feature level {} → {}", raised.before, raised.after)
    } else {
        format!(
            "feature level {} is already the highest that all members support",
            raised.before
        )
    };
    if let Some(older) = older_nodes(global).await {
        output::note(&format!("warning: {older}"));
    }
    let value = json!({ "before": raised.before, "after": raised.after });
    output::outcome(global.output, &sentence, &value)
}

async fn transfer_leader(global: &Global, cluster: &mut Client, to: u64) -> Result<(), Failure> {
    let request = TransferLeaderRequest { to_node: to };
    cluster.transfer_leader(request).await?;
    let status = cluster.get_status(GetStatusRequest {}).await?.into_inner();
    let leader = status.leader_id.to_string();
    output::done(global.output, "node", &leader, "leads")
}

fn print_voters(response: &MembersResponse) {
    let ids: Vec<String> = response.voters.iter().map(u64::to_string).collect();
    output::note(&format!("voters: {}", ids.join(", ")));
}

async fn status(global: &Global, cluster: &mut Client) -> Result<(), Failure> {
    let status = cluster.get_status(GetStatusRequest {}).await?.into_inner();
    if matches!(global.output, Format::Json | Format::Yaml) {
        return output::one(global.output, &formatting::cluster(&status));
    }
    output::line(&formatting::headline(&status))?;
    let rows = status.members.iter().map(formatting::member).collect();
    output::list(global.output, formatting::MEMBER_COLUMNS, rows)?;
    if status.leader_id == 0 {
        output::note(
            "writes are unavailable until a majority of voters is back; if it is permanently \
             lost: tidegate-control recover --force-new-cluster",
        );
    }
    Ok(())
}

/// Prints the findings and the advice. Fails if a finding is an error.
async fn doctor(global: &Global, cluster: &mut Client) -> Result<(), Failure> {
    let diagnosis = cluster.diagnose(DiagnoseRequest {}).await?.into_inner();
    if matches!(global.output, Format::Json | Format::Yaml) {
        output::one(global.output, &formatting::diagnosis(&diagnosis))?;
    } else {
        for text in formatting::diagnosis_texts(&diagnosis) {
            output::line(&text)?;
        }
        apis::status::warn_of_unhealthy(global).await;
    }
    let is_error = |severity| severity == Severity::Error;
    let errors = diagnosis.findings.iter().map(|finding| finding.severity());
    match errors.filter(|severity| is_error(*severity)).count() {
        0 => Ok(()),
        1 => Err(Failure::failed("1 error found")),
        count => Err(Failure::failed(format!("{count} errors found"))),
    }
}

/// Delegates to `tidegate-control restore`.
fn restore(arguments: &[std::ffi::OsString]) -> Result<(), Failure> {
    let program = programs::sibling("tidegate-control")?;
    let status = Command::new(&program)
        .arg("restore")
        .args(arguments)
        .status()
        .map_err(|error| Failure::failed(format!("cannot start {}: {error}", program.display())))?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::failed("nothing was restored"))
}
