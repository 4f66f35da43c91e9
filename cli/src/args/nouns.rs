//! Commands below a noun, such as `subscription create`.

use std::{ffi::OsString, path::PathBuf};

use clap::{ArgGroup, Subcommand, ValueEnum};

use super::{examples, global::duration};
use crate::timestamp;

#[derive(Debug, Subcommand)]
pub(crate) enum EdgesCommand {
    /// List edge gateways, as `tidegate edges` alone does
    List,
    /// Show one edge with its refusals, its alarms and the endpoints it watches
    Describe {
        /// Id of the edge
        name: String,
    },
    /// Cut an edge off at once; it can join again with a new token only
    Revoke {
        /// Id of the edge
        name: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum KafkaCommand {
    /// List the clients that are connected to an API now, on all edges
    Sessions {
        /// Id or name of the API
        api: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum QuotaCommand {
    /// List counters with a running window, those with the least left first
    List {
        /// Only counters whose key contains this, or those of the API or application with this name
        text: Option<String>,
        /// Most counters to list, up to 1000
        #[arg(long, value_name = "NUMBER", default_value_t = 100)]
        limit: u32,
    },
    /// Show one counter and what each edge has of it
    Describe {
        /// Its key, or the id that `list` shows
        key: String,
    },
    /// Set a counter to zero; its period ends when it would have
    Reset {
        /// Its key, or the id that `list` shows
        key: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// The cluster and how each of its nodes is
    Status,
    /// Members of the control plane
    Members,
    /// Let a node that was started with `--join` in, as a learner
    Add {
        /// Its address between nodes, as the members reach it
        #[arg(value_name = "HOST:PORT")]
        address: String,
    },
    /// Let a learner vote, once it has caught up
    Promote {
        /// Id of the node
        node: u64,
    },
    /// Let a voter only follow
    Demote {
        /// Id of the node
        node: u64,
    },
    /// Put a learner in the place of a voter, which leaves for good
    Replace {
        /// Id of the node that leaves
        node: u64,
        /// Id of the learner that takes its place
        #[arg(long, value_name = "NODE")]
        with: u64,
    },
    /// Let a node go for good; its id is never used again
    Remove {
        /// Id of the node
        node: u64,
    },
    /// Finish a change of voters that was cut off
    Repair,
    /// Use what the releases of all nodes have; there is no way back to an older release
    RaiseLevel,
    /// Say what is wrong, and the command that mends it
    Doctor,
    /// Keep the whole state in a file
    #[command(args_conflicts_with_subcommands = true, after_help = examples::BACKUP)]
    Backup {
        #[command(subcommand)]
        command: Option<BackupCommand>,
        #[command(flatten)]
        arguments: BackupArgs,
    },
    /// Make a cluster of one node from a backup; takes the arguments of `tidegate-control restore`
    #[command(after_help = examples::RESTORE)]
    Restore {
        /// Backup files and settings of the new node
        #[arg(
            trailing_var_arg = true,
            allow_hyphen_values = true,
            value_name = "ARGUMENTS"
        )]
        arguments: Vec<OsString>,
    },
    /// Move leadership
    TransferLeader {
        /// Node to move it to; any other node when left out
        #[arg(
            long,
            value_name = "NODE",
            default_value_t = 0,
            hide_default_value = true
        )]
        to: u64,
    },
    /// Replace keys of the cluster while it runs
    #[command(subcommand)]
    Rotate(RotateCommand),
}

#[derive(Debug, Subcommand)]
pub(crate) enum RotateCommand {
    /// Let another certificate authority issue; edges and nodes change over by themselves
    Ca,
    /// Let another key sign what edges get
    SigningKey {
        /// File with the root key of the cluster; it stays on this machine. Several if several must sign
        #[arg(long, value_name = "FILE", required = true)]
        root_key: Vec<PathBuf>,
        /// The key that signed so far may be in wrong hands: revoke it, and everything it has signed
        #[arg(long)]
        compromised: bool,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct BackupArgs {
    /// File to write, or directory to write one to; a path that ends with / is created as a directory
    #[arg(long, value_name = "PATH")]
    pub to: Option<PathBuf>,
    /// Earlier backup; what is in it is left out. May be given several times
    #[arg(long, value_name = "FILE")]
    pub incremental_from: Vec<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Check a backup without a cluster
    Verify {
        /// The backup; after an incremental one the files it builds on
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        /// File with the pin of the cluster's roots, to refuse a backup of any other
        #[arg(long, value_name = "FILE")]
        trust: Option<PathBuf>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum PlanCommand {
    /// List plans
    List {
        /// Only those of this API, by id or name
        #[arg(long)]
        api: Option<String>,
    },
    /// Make a plan available at the next deployment
    Publish(PlanArgs),
    /// Keep a plan for its subscribers, but accept no new ones
    Deprecate(PlanArgs),
    /// Withdraw a plan and close its subscriptions
    Close(PlanArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct PlanArgs {
    /// Id or name
    pub plan: String,
    /// API it belongs to, by id or name
    #[arg(long)]
    pub api: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ApplicationCommand {
    /// Create an application
    Create {
        /// Name, unique in the environment
        name: String,
        /// What it is
        #[arg(
            long,
            value_name = "TEXT",
            default_value = "",
            hide_default_value = true
        )]
        description: String,
        /// OAuth client id, for JWT and OAuth2 plans
        #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
        client_id: String,
        /// PEM file with the client certificate, for mTLS plans
        #[arg(long, value_name = "FILE")]
        client_certificate: Option<PathBuf>,
    },
    /// List applications
    List,
    /// Delete an application with its subscriptions and keys
    Delete {
        /// Id or name
        name: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum SubscriptionCommand {
    /// Subscribe an application to a plan, or import subscriptions from a file; prints new API keys once
    #[command(after_help = examples::SUBSCRIBE)]
    Create(NewSubscription),
    /// List subscriptions
    List {
        /// Only those to this API
        #[arg(long, default_value = "", hide_default_value = true)]
        api: String,
        /// Only those of this application
        #[arg(long, default_value = "", hide_default_value = true)]
        app: String,
    },
    /// Accept a pending subscription; prints the new API key once
    Accept(SubscriptionId),
    /// Reject a pending subscription
    Reject(SubscriptionId),
    /// Stop a subscription from being used, for now
    Pause(SubscriptionId),
    /// Let a paused subscription be used again
    Resume(SubscriptionId),
    /// End a subscription for good
    Close(SubscriptionId),
    /// Change the dates of a subscription
    #[command(group = ArgGroup::new("dates").required(true).multiple(true))]
    Update {
        #[command(flatten)]
        subscription: SubscriptionId,
        /// First moment it may be used, or `none`
        #[arg(
            long,
            value_name = "TIME",
            value_parser = timestamp::parse_or_none,
            group = "dates"
        )]
        starting_at: Option<u64>,
        /// End of its validity, or `none`
        #[arg(
            long,
            value_name = "TIME",
            value_parser = timestamp::parse_or_none,
            group = "dates"
        )]
        ending_at: Option<u64>,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct NewSubscription {
    /// API, by id or name
    #[arg(long, required_unless_present = "file")]
    pub api: Option<String>,
    /// Plan of that API, by id or name
    #[arg(long, required_unless_present = "file")]
    pub plan: Option<String>,
    /// Application, by id or name
    #[arg(long, required_unless_present = "file")]
    pub app: Option<String>,
    /// First moment it may be used, such as 2027-01-31T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = timestamp::parse)]
    pub starting_at: Option<u64>,
    /// End of its validity
    #[arg(long, value_name = "TIME", value_parser = timestamp::parse)]
    pub ending_at: Option<u64>,
    /// Own key instead of a random one, 8 to 64 visible ASCII characters
    #[arg(long, value_name = "KEY")]
    pub api_key: Option<String>,
    /// What expressions find in `#subscription.metadata`; may be given several times
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair)]
    pub metadata: Vec<(String, String)>,
    /// Accept it at once, even if the plan has manual validation
    #[arg(long)]
    pub accept: bool,
    /// File with subscriptions to import, or - for standard input; they are accepted at once, and existing ones stay
    #[arg(
        long,
        short,
        value_name = "FILE",
        conflicts_with_all = ["api", "plan", "app", "starting_at", "ending_at", "api_key", "metadata", "accept"]
    )]
    pub file: Option<PathBuf>,
}

fn pair(text: &str) -> Result<(String, String), &'static str> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = pair.ok_or("expected a name and a value, such as team=blue")?;
    Ok((name.to_owned(), value.to_owned()))
}

#[derive(Debug, clap::Args)]
pub(crate) struct SubscriptionId {
    /// Id, as in `tidegate subscription list`
    pub id: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum KeyCommand {
    /// List the keys of a subscription
    List {
        /// Id, as in `tidegate subscription list`
        #[arg(long, value_name = "ID")]
        subscription: String,
    },
    /// Make a new key; older ones expire after a grace period
    Renew {
        /// Id, as in `tidegate subscription list`
        #[arg(long, value_name = "ID")]
        subscription: String,
        /// Own key instead of a random one, 8 to 64 visible ASCII characters
        #[arg(long, value_name = "KEY")]
        api_key: Option<String>,
    },
    /// Make a key invalid at once
    Revoke {
        /// Key id, or the key itself
        key: String,
    },
    /// Let a key end at a given time
    Expire {
        /// Key id, or the key itself
        key: String,
        /// When it ends, such as 2027-01-31T12:00:00Z
        #[arg(long, value_name = "TIME", value_parser = timestamp::parse)]
        at: u64,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token; prints it once, for edges and nodes as a bundle to join with
    #[command(after_help = examples::TOKEN)]
    Create(NewToken),
    /// List tokens
    List,
    /// Make a token invalid
    Revoke {
        /// Id, as in `tidegate token list`
        id: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct NewToken {
    /// Whose it is; the author of what is done with it. May be left out for edges and nodes
    #[arg(required_if_eq_any = [("role", "admin"), ("role", "viewer")])]
    pub name: Option<String>,
    /// What it allows
    #[arg(long, visible_alias = "kind", value_enum)]
    pub role: Role,
    /// Lifetime such as 24h; when left out one hour for edges and nodes, no expiry for others
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub ttl: Option<std::time::Duration>,
    /// Sharding tags its edges may claim, separated by commas; any when left out
    #[arg(long, value_delimiter = ',')]
    pub tags: Vec<String>,
    /// Region of its edges; they may choose when left out
    #[arg(long, default_value = "", hide_default_value = true)]
    pub region: String,
    /// Its edges may be relays: others follow the control plane through them
    #[arg(long)]
    pub relays: bool,
    /// How many edges or nodes may join with it; one when left out
    #[arg(long, value_name = "N")]
    pub uses: Option<u32>,
    /// Addresses of the control plane for the bundle, such as `https://control.example.com:7400`, separated by commas;
    /// what the nodes know of themselves when left out
    #[arg(long, value_name = "URLS", value_delimiter = ',')]
    pub control: Vec<String>,
    /// Write the secret, or the bundle of edges and nodes, to a file that only you can read, instead of printing it
    #[arg(long, value_name = "FILE")]
    pub write: Option<PathBuf>,
}

/// What a token allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Role {
    /// Everything
    Admin,
    /// Reading, without secrets
    Viewer,
    /// Joining as an edge, nothing else
    Edge,
    /// Joining as a node of the control plane: it gets the secrets of the cluster
    Node,
}
