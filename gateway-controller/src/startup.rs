//! Starts the controller once it has the Lease, and stops it.

use kube::{Client, Config};
use tokio::{
    net::TcpListener,
    signal::unix::{SignalKind, signal},
    task::JoinSet,
};

use crate::{
    arguments::Arguments, error::ControllerError, health, kubernetes::Election,
    reconcile::Controller,
};

/// Runs the controller until SIGTERM or SIGINT. It waits while another replica has the Lease.
///
/// # Errors
/// Fails if it cannot start, or loses the Lease. An unreachable control plane is reported in the objects' status instead.
pub async fn run(arguments: Arguments) -> Result<(), ControllerError> {
    let mut terminate = signal(SignalKind::terminate()).map_err(ControllerError::Signals)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(ControllerError::Signals)?;
    let config = Config::infer()
        .await
        .map_err(|error| ControllerError::Kubernetes(error.into()))?;
    let client =
        Client::try_from(config).map_err(|error| ControllerError::Kubernetes(error.into()))?;
    let mut tasks = JoinSet::new();
    if let Some(address) = arguments.health_listen {
        let listener = TcpListener::bind(address)
            .await
            .map_err(|error| ControllerError::Listen(address, error))?;
        tasks.spawn(health::serve(listener));
    }
    let mut election = Election::new(client.clone(), &arguments.namespace, arguments.lease());
    let result = tokio::select! {
        result = Box::pin(lead(&mut election, client, &arguments)) => result,
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
    };
    election.release().await;
    result
}

async fn lead(
    election: &mut Election,
    client: Client,
    arguments: &Arguments,
) -> Result<(), ControllerError> {
    let acquired = election.acquire().await;
    tokio::select! {
        // After a pause of the process, the Lease must be checked before anything is written.
        biased;
        () = election.renew_until_lost(acquired) => Err(ControllerError::LeaseLost(arguments.lease())),
        result = Box::pin(Controller::new(client, arguments).run()) => result,
    }
}
