//! The queues between callers and the task of each topic.

use std::{cell::RefCell, collections::HashMap, rc::Rc, time::Duration};

use tidegate_kafka_codec::records::Record;
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};

use super::sender::{Pending, TopicSender};
use crate::{Client, ClientError, partition::topic_name};

/// Records that may wait per topic; further callers wait for room.
const QUEUE_MAX: usize = 1024;
/// Idle time after which the task of a topic exits. It must not keep a client alive that is no longer used.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// The queues by topic.
#[derive(Debug, Default)]
pub(crate) struct Producers(RefCell<HashMap<String, mpsc::Sender<Pending>>>);

impl Client {
    /// Appends a record to a topic, and waits until all in-sync replicas have it. Dropping the future before the record
    /// is sent cancels it.
    ///
    /// # Errors
    /// The record is rejected, or there was no response in time. In the latter case it may have been appended.
    pub async fn produce(self: &Rc<Self>, topic: &str, record: Record) -> Result<(), ClientError> {
        let (done, result) = oneshot::channel();
        let stopped = || ClientError::Disconnected("the producer, which has stopped".into());
        let pending = Pending::new(record, self.services.time_and_random.now_ms(), done);
        self.queue(topic)
            .send(pending)
            .await
            .map_err(|_closed| stopped())?;
        result.await.map_err(|_dropped| stopped())?
    }

    fn queue(self: &Rc<Self>, topic: &str) -> mpsc::Sender<Pending> {
        let mut queues = self.producers.0.borrow_mut();
        if let Some(queue) = queues.get(topic).filter(|queue| !queue.is_closed()) {
            return queue.clone();
        }
        let (queue, records) = mpsc::channel(QUEUE_MAX);
        queues.insert(topic.to_owned(), queue.clone());
        tokio::task::spawn_local(run(Rc::clone(self), topic.to_owned(), records));
        queue
    }
}

async fn run(client: Rc<Client>, topic: String, mut records: mpsc::Receiver<Pending>) {
    let mut sender = TopicSender::new(Rc::clone(&client), topic_name(&topic));
    let mut backlog = Vec::new();
    loop {
        if backlog.is_empty() {
            let received = timeout(IDLE_TIMEOUT, records.recv_many(&mut backlog, QUEUE_MAX)).await;
            if received.is_err() && records.is_empty() {
                break;
            }
        }
        backlog = sender.send(backlog).await;
    }
    client.producers.0.borrow_mut().remove(&topic);
}
