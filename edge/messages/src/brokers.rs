//! Calls to the brokers of an API that the control plane asks for. They pass to a worker, which has the connections.

use std::{rc::Rc, time::Duration};

use futures::future::join_all;
use tidegate_model::{ApiId, SubscriptionId, api::Qos};
use tidegate_policy::Attributes;
use tokio::{
    sync::{Mutex, mpsc, oneshot},
    time::timeout,
};

use crate::{
    MessageApi, MessageWorker,
    endpoint::{EndpointError, Route, SubscribeRequest, SubscriberKind},
};

/// Calls that may wait for a worker.
const WAITING_MAX: usize = 64;
const TIMEOUT: Duration = Duration::from_secs(10);

/// What to do on the endpoints whose topics do not depend on a request.
#[derive(Debug)]
pub enum BrokerTask {
    /// Read where the topics end, on brokers that have positions.
    EndPosition,
    /// Remove what brokers keep for a subscription.
    Remove(SubscriptionId),
}

/// A task that waits for a worker.
#[derive(Debug)]
pub struct BrokerCall {
    /// The API of the endpoints.
    pub api: ApiId,
    /// What to do.
    pub task: BrokerTask,
    /// Takes the result of [`MessageWorker::run_on_brokers`].
    pub result: oneshot::Sender<Result<String, String>>,
}

/// The queue of calls, from which any worker takes.
#[derive(Debug)]
pub struct BrokerCalls {
    sender: mpsc::Sender<BrokerCall>,
    receiver: Mutex<mpsc::Receiver<BrokerCall>>,
}

impl Default for BrokerCalls {
    fn default() -> Self {
        let (sender, receiver) = mpsc::channel(WAITING_MAX);
        Self {
            sender,
            receiver: Mutex::new(receiver),
        }
    }
}

impl BrokerCalls {
    /// Has a worker run a task.
    ///
    /// # Errors
    /// Returns the cause, for operators.
    pub async fn call(&self, api: ApiId, task: BrokerTask) -> Result<String, String> {
        let (result, received) = oneshot::channel();
        self.sender
            .try_send(BrokerCall { api, task, result })
            .map_err(|_full| "the edge is busy")?;
        timeout(2 * TIMEOUT, received)
            .await
            .ok()
            .and_then(Result::ok)
            .ok_or("no worker has responded")?
    }

    /// Waits for the next call. Cancel-safe.
    pub async fn next(&self) -> Option<BrokerCall> {
        self.receiver.lock().await.recv().await
    }
}

impl MessageWorker {
    /// Runs a task, and returns the positions that it has read, separated by spaces.
    ///
    /// # Errors
    /// Returns the cause, for operators, if it has failed on any endpoint.
    pub async fn run_on_brokers(
        self: &Rc<Self>,
        api: &MessageApi,
        task: &BrokerTask,
    ) -> Result<String, String> {
        let run = async |Route { endpoint, topics }: Route| {
            let connector = self.connector(api, &endpoint);
            let BrokerTask::Remove(subscription) = task else {
                return connector.end_position(&topics).await;
            };
            let request = SubscribeRequest {
                api: &api.identity,
                topics: &topics,
                client_identifier: subscription.as_str(),
                qos: Qos::Auto,
                cursor: None,
                tasks: &self.tasks,
                on_loss: None,
                kind: &SubscriberKind::Stream,
                attributes: &Attributes::default(),
            };
            connector.remove(request).await.map(|()| String::new())
        };
        let results = timeout(
            TIMEOUT,
            join_all(api.endpoints.fixed_subscriptions().map(run)),
        )
        .await;
        let results = results.map_err(|_elapsed| "a broker did not respond in time")?;
        let mut positions = results
            .into_iter()
            .collect::<Result<Vec<_>, EndpointError>>()
            .map_err(|error| error.to_string())?;
        positions.retain(|position| !position.is_empty());
        positions.dedup();
        Ok(positions.join(" "))
    }
}
