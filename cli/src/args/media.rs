//! Arguments of `media`.

use std::path::PathBuf;

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum MediaCommand {
    /// Store a file of at most 1 MiB, and print its hash
    Upload {
        /// File, or - for standard input
        file: PathBuf,
        /// ID or name of the API that it belongs to; by default it belongs to the environment
        #[arg(long)]
        api: Option<String>,
        /// Name to store it under, instead of that of the file
        #[arg(long)]
        name: Option<String>,
    },
    /// List the files of the environment and its APIs
    List {
        /// Only the files of the API with this ID or name
        #[arg(long)]
        api: Option<String>,
    },
    /// Write a file to standard output, or save it
    Download {
        /// Hash of the file
        hash: String,
        /// File to write
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    /// Delete a file that is not in use
    Delete {
        /// Hash of the file
        hash: String,
        /// ID or name of the API that it belongs to; by default it belongs to the environment
        #[arg(long)]
        api: Option<String>,
    },
}
