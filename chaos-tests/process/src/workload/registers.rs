//! Uses applications as registers: clients read, write and swap their descriptions, and the history
//! must be linearizable.

use std::net::SocketAddr;

use tidegate_proto::admin::v1::{
    Application, CreateApplicationRequest, GetApplicationRequest, UpdateApplicationRequest,
    application_service_client::ApplicationServiceClient,
};
use tidegate_sim::check::history::Operation;
use tidegate_wire::status::conflict_of;
use tonic::{Response, Status};

use super::shared::WorkloadState;
use crate::access::{Client, Node};

/// Kept small so that clients conflict.
pub(super) const REGISTERS: u64 = 6;

pub(super) fn name(register: u64) -> String {
    format!("register-{register}")
}

/// Creates all registers, empty.
pub(super) async fn create(client: &mut Client) -> Result<(), Status> {
    for register in 0..REGISTERS {
        let request = CreateApplicationRequest {
            name: name(register),
            idempotency_key: name(register),
            ..CreateApplicationRequest::default()
        };
        client
            .call_with_retry(async |node: Node| {
                let mut service = ApplicationServiceClient::new(node);
                service.create_application(request.clone()).await
            })
            .await?;
    }
    Ok(())
}

/// Runs one register client.
pub(super) async fn run(shared: &WorkloadState) {
    let mut client = shared.access.client();
    let mut seen: Option<Application> = None;
    while shared.is_writing() {
        let name = name(rand::random_range(0..REGISTERS));
        match (rand::random_range(0..4), seen.take()) {
            (0, Some(last_read)) => {
                swap(shared, &mut client, &last_read, shared.next_value()).await;
            }
            (0 | 1, _) => {
                write(shared, &mut client, &name, shared.next_value()).await;
            }
            _ => seen = read(shared, &mut client, &name).await,
        }
        shared.pause().await;
    }
}

async fn write(shared: &WorkloadState, client: &mut Client, name: &str, value: u64) {
    let call = shared.history.call(name, Operation::Write(value));
    match update(client, name, value, "").await {
        Ok(_) => {
            shared.history.returned(call, Operation::Write(value));
            shared.acknowledged();
        }
        Err(status) => {
            shared.check_error("a write", &status);
            shared.history.unknown(call);
        }
    }
}

/// Compares and swaps against the version last read.
async fn swap(shared: &WorkloadState, client: &mut Client, last_read: &Application, value: u64) {
    let swap = |done| Operation::Swap {
        expected: value_of(last_read),
        value,
        done,
    };
    let call = shared.history.call(&last_read.name, swap(None));
    match update(client, &last_read.name, value, &last_read.etag).await {
        Ok(_) => {
            shared.history.returned(call, swap(Some(true)));
            shared.acknowledged();
        }
        Err(status) if conflict_of(&status).is_some() => {
            shared.history.returned(call, swap(Some(false)));
        }
        Err(status) => {
            shared.check_error("a swap", &status);
            shared.history.unknown(call);
        }
    }
}

async fn update(
    client: &mut Client,
    name: &str,
    value: u64,
    if_match: &str,
) -> Result<Application, Status> {
    let request = UpdateApplicationRequest {
        application: name.to_owned(),
        name: name.to_owned(),
        description: value.to_string(),
        if_match: if_match.to_owned(),
        idempotency_key: format!("write-{value}"),
        ..UpdateApplicationRequest::default()
    };
    let update = async |node: Node| {
        let mut service = ApplicationServiceClient::new(node);
        service.update_application(request.clone()).await
    };
    client.call_with_retry(update).await
}

async fn read(shared: &WorkloadState, client: &mut Client, name: &str) -> Option<Application> {
    let call = shared.history.call(name, Operation::Read(None));
    match client.call_any(get(name)).await {
        Ok(found) => {
            let value = value_of(&found);
            shared.history.returned(call, Operation::Read(value));
            shared.operation();
            Some(found)
        }
        Err(_no_response) => {
            shared.history.unknown(call);
            None
        }
    }
}

/// Reads every register from one node to complete the history.
pub(super) async fn read_all_at(
    shared: &WorkloadState,
    client: &mut Client,
    node: SocketAddr,
) -> Result<(), Status> {
    for register in 0..REGISTERS {
        let name = name(register);
        let call = shared.history.call(&name, Operation::Read(None));
        let found = client.call_node(node, get(&name)).await?;
        let value = value_of(&found);
        shared.history.returned(call, Operation::Read(value));
    }
    Ok(())
}

fn get(name: &str) -> impl AsyncFn(Node) -> Result<Response<Application>, Status> {
    let request = GetApplicationRequest {
        application: name.to_owned(),
        ..GetApplicationRequest::default()
    };
    async move |node: Node| {
        let mut service = ApplicationServiceClient::new(node);
        service.get_application(request.clone()).await
    }
}

/// An empty description means that the register was never written.
fn value_of(application: &Application) -> Option<u64> {
    application.description.parse().ok()
}
