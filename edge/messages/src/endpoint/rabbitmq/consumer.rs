//! The task that reads a queue for one client.

use std::{
    convert::Infallible,
    future::pending,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use futures::StreamExt as _;
use lapin::{
    Acker, Channel, Consumer,
    options::QueueDeclareOptions,
    types::{FieldTable, ShortString},
};
use tidegate_expression::TimeAndRandom;
use tidegate_policy::budget::ApiShares;
use tokio::time::{sleep, timeout};

use super::convert;
use crate::endpoint::{
    EndpointError, SubscribeRequest, Subscription,
    connector::BACKLOG_INTERVAL,
    delivery_channel::{Acknowledged, DeliverySender, confirm, delivery_channel, first_window},
};

/// Time for an acknowledgement to be sent, or a channel to be closed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

struct Reader {
    channel: Channel,
    queue: ShortString,
    deliveries: DeliverySender<Acker>,
    is_kept: bool,
    time_and_random: Arc<dyn TimeAndRandom>,
    /// Present for a webhook.
    backlog: Option<Arc<AtomicU64>>,
}

pub(super) async fn start(
    channel: Channel,
    queue: ShortString,
    SubscribeRequest {
        kind,
        tasks,
        on_loss,
        ..
    }: &SubscribeRequest<'_>,
    is_kept: bool,
    time_and_random: Arc<dyn TimeAndRandom>,
    shares: &ApiShares,
) -> Result<Subscription, EndpointError> {
    let (deliveries, acknowledged, subscription) = delivery_channel(kind, *on_loss, shares);
    let backlog = kind.push().map(|push| Arc::clone(&push.backlog));
    let (reader, window) = (
        Reader {
            channel,
            queue,
            deliveries,
            is_kept,
            time_and_random,
            backlog,
        },
        first_window(kind),
    );
    reader.measure().await?;
    let consumer = reader.consume(window).await?;
    tasks.spawn_local(reader.run(consumer, window, acknowledged));
    Ok(subscription)
}

impl Reader {
    async fn consume(&self, window: u16) -> lapin::Result<Consumer> {
        self.channel.basic_qos(window, Default::default()).await?;
        self.channel
            .basic_consume(
                self.queue.clone(),
                "".into(),
                Default::default(),
                FieldTable::default(),
            )
            .await
    }

    async fn cancel(&self, consumer: &Consumer) -> lapin::Result<()> {
        self.channel
            .basic_cancel(consumer.tag(), Default::default())
            .await
    }

    /// Runs until the client leaves. Closing the channel requeues the messages that it has not acknowledged.
    async fn run(self, mut consumer: Consumer, window: u16, acknowledged: Acknowledged<Acker>) {
        let mut acknowledging = pin!(acknowledge(acknowledged));
        let result = tokio::select! {
            biased;
            () = self.deliveries.closed() => Ok(()),
            Err(error) = self.receive(&mut consumer, window) => Err(error),
            Err(error) = self.watch_backlog() => Err(error.into()),
            () = &mut acknowledging => return self.close().await,
        };
        match result {
            Err(error) => self.deliveries.fail(error).await,
            Ok(()) => {
                // First, or the broker would replace each acknowledged message by one that is then returned.
                let _ = timeout(WRITE_TIMEOUT, Box::pin(self.cancel(&consumer))).await;
                acknowledging.await;
            }
        }
        self.close().await;
    }

    async fn close(&self) {
        // It may be closed already.
        let _ = timeout(WRITE_TIMEOUT, Box::pin(self.channel.close(200, "".into()))).await;
    }

    async fn receive(
        &self,
        consumer: &mut Consumer,
        window: u16,
    ) -> Result<Infallible, EndpointError> {
        let mut allowed = u32::from(window);
        loop {
            tokio::select! {
                delivery = consumer.next() => {
                    let mut delivery = delivery.ok_or_else(|| EndpointError::disconnected("the broker cancelled the consumer"))??;
                    self.deliveries.deliver(convert::message(&mut delivery, &*self.time_and_random), delivery.acker, self.is_kept).await;
                }
                // A consumer's window is fixed, so a page that holds all of it needs another. The new one comes first,
                // because a queue may be deleted with its last consumer.
                window = self.deliveries.wanted(allowed) => {
                    let exhausted = std::mem::replace(consumer, Box::pin(self.consume(window)).await?);
                    Box::pin(self.cancel(&exhausted)).await?;
                    allowed += u32::from(window);
                }
            }
        }
    }

    async fn watch_backlog(&self) -> lapin::Result<Infallible> {
        let Some(backlog) = &self.backlog else {
            return pending().await;
        };
        loop {
            sleep(BACKLOG_INTERVAL).await;
            match self.deliveries.held() {
                0 => backlog.store(0, Relaxed),
                _ => Box::pin(self.measure()).await?,
            }
        }
    }

    async fn measure(&self) -> lapin::Result<()> {
        if let Some(backlog) = &self.backlog {
            let options = QueueDeclareOptions {
                passive: true,
                ..Default::default()
            };
            let queue = self
                .channel
                .queue_declare(self.queue.clone(), options, FieldTable::default())
                .await?;
            backlog.store(
                u64::from(queue.message_count()) + u64::from(self.deliveries.held()),
                Relaxed,
            );
        }
        Ok(())
    }
}

async fn acknowledge(mut acknowledged: Acknowledged<Acker>) {
    while let Some((acker, sent)) = acknowledged.recv().await {
        // A failure of the channel reaches the consumer too.
        if let Ok(Ok(true)) = timeout(WRITE_TIMEOUT, acker.ack(Default::default())).await {
            confirm(sent);
        }
    }
}
