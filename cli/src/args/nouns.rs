//! Subcommands, such as `subscription create`.

use std::{ffi::OsString, path::PathBuf};

use clap::{ArgGroup, Subcommand, ValueEnum};

use super::{WebhookArgs, WebhookCommand, examples, global::duration};
use crate::timestamp;

#[derive(Debug, Subcommand)]
pub(crate) enum ApiCommand {
    /// List APIs (the default)
    List,
}

#[derive(Debug, Subcommand)]
pub(crate) enum EdgesCommand {
    /// List edge gateways (the default)
    List,
    /// Show an edge with its rejections, alarms and endpoint health
    Describe {
        /// Edge ID
        name: String,
    },
    /// Revoke an edge immediately; it needs a new token to rejoin
    Revoke {
        /// Edge ID
        name: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum KafkaCommand {
    /// List the clients connected to an API, on all edges
    Sessions {
        /// ID or name of the API
        api: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum QuotaCommand {
    /// List active counters, closest to their limit first
    List {
        /// Only counters whose key contains this text, or of the API or application with this name
        text: Option<String>,
        /// Maximum number of counters to list, up to 1000
        #[arg(long, value_name = "NUMBER", default_value_t = 100)]
        limit: u32,
    },
    /// Show a counter and each edge's share of it
    Describe {
        /// Counter key, or the ID shown by `list`
        key: String,
    },
    /// Reset a counter to zero without restarting its period
    Reset {
        /// Counter key, or the ID shown by `list`
        key: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Show the status of the cluster and its nodes
    Status,
    /// List the members of the control plane
    Members,
    /// Add a node started with `--join` as a learner
    Add {
        /// Raft address of the node, as reachable from the members
        #[arg(value_name = "HOST:PORT")]
        address: String,
    },
    /// Promote a learner to voter once it has caught up
    Promote {
        /// Node ID
        node: u64,
    },
    /// Demote a voter to learner
    Demote {
        /// Node ID
        node: u64,
    },
    /// Replace a voter with a learner, removing the voter permanently
    Replace {
        /// ID of the voter to remove
        node: u64,
        /// ID of the learner that replaces it
        #[arg(long, value_name = "NODE")]
        with: u64,
    },
    /// Remove a node permanently; its ID is never reused
    Remove {
        /// Node ID
        node: u64,
    },
    /// Complete an interrupted membership change
    Repair,
    /// Raise the feature level to the highest that all nodes support, once the edges are upgraded too; prevents downgrades
    RaiseLevel,
    /// Diagnose problems and suggest commands to fix them
    Doctor,
    /// Back up the cluster state to a file
    #[command(args_conflicts_with_subcommands = true, after_help = examples::BACKUP)]
    Backup {
        #[command(subcommand)]
        command: Option<BackupCommand>,
        #[command(flatten)]
        arguments: BackupArgs,
    },
    /// Restore a backup as a single-node cluster; takes the arguments of `tidegate-control restore`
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
    /// Transfer leadership
    TransferLeader {
        /// Node to transfer it to; defaults to any other node
        #[arg(
            long,
            value_name = "NODE",
            default_value_t = 0,
            hide_default_value = true
        )]
        to: u64,
    },
    /// Rotate the cluster's keys without downtime
    #[command(subcommand)]
    Rotate(RotateCommand),
    /// Save the cluster key, which a restore needs
    ExportKey {
        /// File to write, readable only by you
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum RotateCommand {
    /// Rotate the certificate authority; edges and nodes switch automatically
    Ca,
    /// Rotate the cluster key, and the keys that encrypt stored values
    Secrets {
        /// The current keys may be compromised: also end all sessions of edges
        #[arg(long)]
        compromised: bool,
        /// Save the new cluster key, which later backups need, to this file
        #[arg(long, value_name = "FILE")]
        write: Option<PathBuf>,
    },
    /// Rotate the key that signs the configuration for edges
    SigningKey {
        /// File with the cluster's root key, which never leaves this machine; repeat if several
        /// roots must sign
        #[arg(long, value_name = "FILE", required = true)]
        root_key: Vec<PathBuf>,
        /// The current key may be compromised: revoke it and everything it has signed
        #[arg(long)]
        compromised: bool,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct BackupArgs {
    /// Output file or directory; a path that ends with / is created as a directory
    #[arg(long, value_name = "PATH")]
    pub to: Option<PathBuf>,
    /// Earlier backup whose content is omitted; can be repeated
    #[arg(long, value_name = "FILE")]
    pub incremental_from: Vec<PathBuf>,
    /// Encrypt to this age public key (age1…); can be repeated
    #[arg(long, value_name = "AGE_RECIPIENT")]
    pub encrypt_to: Vec<String>,
    /// File with the age private key of the earlier backups; can be repeated
    #[arg(
        long,
        value_name = "FILE",
        requires = "incremental_from",
        requires = "encrypt_to"
    )]
    pub identity: Vec<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Verify a backup without a cluster
    Verify {
        /// Backup file, followed by the files it builds on if it is incremental
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        /// File with the cluster's trust pin; rejects backups of other clusters
        #[arg(long, value_name = "FILE")]
        trust: Option<PathBuf>,
        /// File with the age private key of an encrypted backup; can be repeated
        #[arg(long, value_name = "FILE")]
        identity: Vec<PathBuf>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum PlanCommand {
    /// List plans
    List {
        /// Only plans of this API, by ID or name
        #[arg(long)]
        api: Option<String>,
    },
    /// Make a plan available at the next deployment
    Publish(PlanArgs),
    /// Keep a plan for its subscribers, but accept no new ones
    Deprecate(PlanArgs),
    /// Withdraw a plan and close its subscriptions
    Close {
        #[command(flatten)]
        args: PlanArgs,
        /// Show what it would break, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct PlanArgs {
    /// ID or name
    pub plan: String,
    /// API of the plan, by ID or name
    #[arg(long)]
    pub api: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ApplicationCommand {
    /// Create an application
    #[command(after_help = examples::APP)]
    Create {
        /// Name, unique in the environment
        name: String,
        /// Description of the application
        #[arg(
            long,
            value_name = "TEXT",
            default_value = "",
            hide_default_value = true
        )]
        description: String,
        /// OAuth client ID, for JWT and OAuth2 plans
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
        /// ID or name
        name: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum SubscriptionCommand {
    /// Subscribe an application to a plan, or import subscriptions from a file; prints new API keys once
    #[command(after_help = examples::SUBSCRIBE)]
    Create(Box<NewSubscription>),
    /// List subscriptions
    List {
        /// Only subscriptions to this API
        #[arg(long, default_value = "", hide_default_value = true)]
        api: String,
        /// Only subscriptions of this application
        #[arg(long, default_value = "", hide_default_value = true)]
        app: String,
    },
    /// Accept a pending subscription; prints the new API key once
    Accept(SubscriptionId),
    /// Reject a pending subscription
    Reject(SubscriptionId),
    /// Pause a subscription
    Pause(SubscriptionId),
    /// Resume a paused subscription
    Resume(SubscriptionId),
    /// Close a subscription permanently
    Close(SubscriptionId),
    /// Move all subscriptions of a plan to another; their keys stay valid
    Transfer(TransferArgs),
    /// Print the terms and conditions that the subscriber has accepted
    Terms(SubscriptionId),
    /// Change the dates or the webhook of a subscription
    #[command(group = ArgGroup::new("changes").required(true).multiple(true).args(WEBHOOK_FLAGS))]
    Update {
        #[command(flatten)]
        subscription: SubscriptionId,
        /// Start of validity, or `none`
        #[arg(
            long,
            value_name = "TIME",
            value_parser = timestamp::parse_or_none,
            group = "changes"
        )]
        starting_at: Option<u64>,
        /// End of validity, or `none`
        #[arg(
            long,
            value_name = "TIME",
            value_parser = timestamp::parse_or_none,
            group = "changes"
        )]
        ending_at: Option<u64>,
        #[command(flatten)]
        webhook: WebhookArgs,
    },
    #[command(flatten)]
    Webhook(WebhookCommand),
}

#[derive(Debug, clap::Args)]
pub(crate) struct TransferArgs {
    /// API, by ID or name
    #[arg(long)]
    pub api: String,
    /// Plan that has the subscriptions, by ID or name
    #[arg(long, value_name = "PLAN")]
    pub from: String,
    /// Published and deployed plan with the same type of security
    #[arg(long, value_name = "PLAN")]
    pub to: String,
    /// Transfer even if the new plan may reject the subscribers
    #[arg(long)]
    pub allow_breaking: bool,
    /// List the subscriptions, and change nothing
    #[arg(long)]
    pub dry_run: bool,
}

const WEBHOOK_FLAGS: [&str; 6] = [
    "callback_url",
    "channel",
    "header",
    "retries",
    "rate",
    "consumer_configuration",
];

#[derive(Debug, clap::Args)]
pub(crate) struct NewSubscription {
    /// API, by ID or name
    #[arg(long, required_unless_present = "file")]
    pub api: Option<String>,
    /// Plan of that API, by ID or name
    #[arg(long, required_unless_present = "file")]
    pub plan: Option<String>,
    /// Application, by ID or name
    #[arg(long, required_unless_present = "file")]
    pub app: Option<String>,
    /// Start of validity, such as 2027-01-31T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = timestamp::parse)]
    pub starting_at: Option<u64>,
    /// End of validity
    #[arg(long, value_name = "TIME", value_parser = timestamp::parse)]
    pub ending_at: Option<u64>,
    /// Custom key instead of a random one, 8 to 64 visible ASCII characters
    #[arg(long, value_name = "KEY")]
    pub api_key: Option<String>,
    /// Metadata that expressions read as `#subscription.metadata`; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair)]
    pub metadata: Vec<(String, String)>,
    /// Accept it immediately, even if the plan has manual validation
    #[arg(long)]
    pub accept: bool,
    /// Accept this revision of the plan's terms and conditions
    #[arg(long, value_name = "PAGE@REVISION", value_parser = super::pages::page_revision, conflicts_with = "file")]
    pub accept_terms: Option<tidegate_proto::admin::v1::PageRevision>,
    /// File with subscriptions to import, or - for standard input; they are accepted immediately,
    /// and existing ones are kept
    #[arg(
        long,
        short,
        value_name = "FILE",
        conflicts_with_all = ["api", "plan", "app", "starting_at", "ending_at", "api_key", "metadata", "accept"],
        conflicts_with_all = WEBHOOK_FLAGS
    )]
    pub file: Option<PathBuf>,
    /// Import the file's other entries if one is rejected
    #[arg(long, requires = "file", conflicts_with = "api")]
    pub keep_going: bool,
    #[command(flatten)]
    pub webhook: WebhookArgs,
}

pub(super) fn pair(text: &str) -> Result<(String, String), &'static str> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = pair.ok_or("expected a name and a value, such as team=blue")?;
    Ok((name.to_owned(), value.to_owned()))
}

#[derive(Debug, clap::Args)]
pub(crate) struct SubscriptionId {
    /// Subscription ID, from `tidegate subscription list`
    pub id: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum KeyCommand {
    /// List the keys of a subscription
    List {
        /// Subscription ID, from `tidegate subscription list`
        #[arg(long, value_name = "ID")]
        subscription: String,
    },
    /// Create a new key; older ones expire after a grace period
    Renew {
        /// Subscription ID, from `tidegate subscription list`
        #[arg(long, value_name = "ID")]
        subscription: String,
        /// Custom key instead of a random one, 8 to 64 visible ASCII characters
        #[arg(long, value_name = "KEY")]
        api_key: Option<String>,
    },
    /// Revoke a key immediately
    Revoke {
        /// Key ID, or the key itself
        key: String,
    },
    /// Set the expiry time of a key
    Expire {
        /// Key ID, or the key itself
        key: String,
        /// Expiry time, such as 2027-01-31T12:00:00Z
        #[arg(long, value_name = "TIME", value_parser = timestamp::parse)]
        at: u64,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token and print it once; for edges and nodes, prints a join bundle
    #[command(after_help = examples::TOKEN)]
    Create(NewToken),
    /// Create an admin token with the root key, if all others are lost
    Recover(RecoverToken),
    /// List tokens
    List,
    /// Revoke a token
    Revoke {
        /// Token ID, from `tidegate token list`
        id: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct RecoverToken {
    /// Private root key; repeat it if the cluster needs several
    #[arg(long, value_name = "FILE", required = true)]
    pub root_key: Vec<PathBuf>,
    /// Lifetime, such as 24h; defaults to no expiry
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub ttl: Option<std::time::Duration>,
    /// Write the token to a file that only you can read
    #[arg(long, value_name = "FILE")]
    pub write: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct NewToken {
    /// Token name, recorded as the author of its changes. Optional for edges and nodes
    #[arg(required_if_eq_any = [("role", "admin"), ("role", "viewer")])]
    pub name: Option<String>,
    /// Role of the token
    #[arg(
        long,
        visible_alias = "kind",
        value_enum,
        required_unless_present = "user"
    )]
    pub role: Option<Role>,
    /// User that the token acts as, instead of having a role
    #[arg(long, requires = "name", conflicts_with_all = ["role", "tags", "region", "relays", "uses", "control"])]
    pub user: Option<String>,
    /// Lifetime, such as 24h; defaults to one hour for edges and nodes, and to no expiry otherwise
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub ttl: Option<std::time::Duration>,
    /// Comma-separated sharding tags that its edges may claim; defaults to any
    #[arg(long, value_delimiter = ',')]
    pub tags: Vec<String>,
    /// Region of its edges; if omitted, each edge sets its own
    #[arg(long, default_value = "", hide_default_value = true)]
    pub region: String,
    /// Allow its edges to relay the control plane to other edges
    #[arg(long)]
    pub relays: bool,
    /// Number of edges or nodes that can join with it; defaults to one
    #[arg(long, value_name = "N")]
    pub uses: Option<u32>,
    /// Comma-separated control-plane addresses for the bundle, such as
    /// `https://control.example.com:7400`; defaults to the nodes' advertised addresses
    #[arg(long, value_name = "URLS", value_delimiter = ',')]
    pub control: Vec<String>,
    /// Write the secret or join bundle to a file that only you can read, instead of printing it
    #[arg(long, value_name = "FILE")]
    pub write: Option<PathBuf>,
}

/// Role of a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Role {
    /// Full access
    Admin,
    /// Read-only access, without secrets
    Viewer,
    /// Join as an edge only
    Edge,
    /// Join as a control-plane node, which receives the cluster's secrets
    Node,
}
