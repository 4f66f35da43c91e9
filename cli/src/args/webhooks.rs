//! The arguments of subscriptions to push plans.

use std::{path::PathBuf, time::Duration};

use clap::Subcommand;

use super::{SubscriptionId, global::duration, nouns::pair};
use crate::timestamp;

#[derive(Debug, Subcommand)]
pub(crate) enum WebhookCommand {
    /// Resume a failed webhook at its first unacknowledged message
    Restart(SubscriptionId),
    /// Resume a failed webhook, and drop the message that it has failed at
    Skip(SubscriptionId),
    /// Stop the deliveries of a webhook; unlike `pause`, its subscriber may do and undo this
    Stop(SubscriptionId),
    /// Continue the deliveries of a stopped webhook
    Start(SubscriptionId),
    /// Show the recent attempts of a webhook
    Deliveries(SubscriptionId),
    /// Send the messages of a webhook on Kafka again
    Replay {
        #[command(flatten)]
        subscription: SubscriptionId,
        /// Time of the first message, such as 2027-01-31T12:00:00Z [default: the start of the subscription]
        #[arg(long, value_name = "TIME", value_parser = timestamp::parse)]
        from: Option<u64>,
    },
    /// Give a webhook a new signing secret, and print it once
    RotateSecret {
        #[command(flatten)]
        subscription: SubscriptionId,
        /// How long the earlier secrets still sign too
        #[arg(long, value_name = "TIME", default_value = "24h", value_parser = humantime::parse_duration)]
        overlap: Duration,
    },
}

/// Flags change the configuration of the file, or else the current one.
#[derive(Debug, Default, PartialEq, clap::Args)]
#[command(next_help_heading = "Webhook")]
pub(crate) struct WebhookArgs {
    /// URL that receives the messages of a push plan
    #[arg(long, value_name = "URL")]
    pub callback_url: Option<String>,
    /// Channel that selects the API's flows
    #[arg(long)]
    pub channel: Option<String>,
    /// Header of every request; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair)]
    pub header: Vec<(String, String)>,
    /// Attempts after the first, with exponential delays from 1 s to 5 min [default for a new webhook without a file: 10]
    #[arg(long, value_name = "N")]
    pub retries: Option<u32>,
    /// Most attempts per time, such as 10/s or 100/5m
    #[arg(long, value_name = "N/TIME", value_parser = rate)]
    pub rate: Option<(u32, u64)>,
    /// JSON or YAML file with the whole `consumerConfiguration`, for authentication and TLS; - for standard input
    #[arg(long, value_name = "FILE")]
    pub consumer_configuration: Option<PathBuf>,
}

/// Returns the number and the seconds.
fn rate(text: &str) -> Result<(u32, u64), &'static str> {
    let parse = || {
        let (limit, period) = text.split_once('/')?;
        let period = duration(period)
            .or_else(|_| duration(&format!("1{period}")))
            .ok()?;
        (period.subsec_nanos() == 0).then_some((limit.parse().ok()?, period.as_secs()))
    };
    parse().ok_or("expected a number and whole seconds or more, such as 10/s or 100/5m")
}
