//! Arguments of `certificate`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

#[derive(Debug, Subcommand)]
pub(crate) enum CertificateCommand {
    /// Store a certificate with its key, or replace one; a replacement keeps the hosts, tags and API
    Upload(CertificateUpload),
    /// List the certificates, with their expiry and the errors of their orders
    List,
    /// Order an ACME certificate again now, with a new key
    Renew(CertificateOrder),
    /// Revoke an ACME certificate at its authority, and order a replacement with a new key
    Revoke {
        #[command(flatten)]
        order: CertificateOrder,
        /// What the authority is told
        #[arg(long)]
        reason: Option<RevocationReason>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct CertificateOrder {
    /// ID or name of the certificate
    pub name: String,
    /// Wait until the new certificate is issued, or report why its order has failed
    #[arg(long)]
    pub wait: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum RevocationReason {
    KeyCompromise,
    AffiliationChanged,
    Superseded,
    CessationOfOperation,
}

#[derive(Debug, Args)]
pub(crate) struct CertificateUpload {
    /// Name of the certificate
    pub name: String,
    /// Chain in PEM, starting with the certificate of the server; or a PKCS#12 (.pfx, .p12) or Java key store
    #[arg(long, value_name = "FILE")]
    pub cert: PathBuf,
    /// Private key in PEM, or - for standard input; a key store needs none
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// Read the password of the key store from standard input
    #[arg(long)]
    pub password_stdin: bool,
    /// Entry of a key store that has several keys; by default the first
    #[arg(long)]
    pub alias: Option<String>,
    /// Server names to use it for; by default all its DNS names
    #[arg(long, value_delimiter = ',')]
    pub host: Vec<String>,
    /// Sharding tags; an edge gets it if it has any of them
    #[arg(long, value_delimiter = ',')]
    pub tag: Vec<String>,
    /// ID or name of the API whose editors manage it; by default it belongs to the environment
    #[arg(long)]
    pub api: Option<String>,
}
