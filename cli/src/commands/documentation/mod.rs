//! The page resource kind, and the `page` commands.

mod attachments;
mod commands;
mod files;
mod folder;

pub(super) use self::commands::{KIND, print_accepted_terms, run};
