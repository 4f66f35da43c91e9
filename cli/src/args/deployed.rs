//! Names a deployable resource: `deploy Orders`, `deploy Colours --kind dictionary`, or with the
//! kind first as in `get`: `deploy dictionary Colours`.

use clap::{ArgMatches, Args, Command, Error, FromArgMatches, error::ErrorKind};

use crate::commands::{client::Kind, kinds};

/// Options for waiting for edges.
#[derive(Debug, Clone, Copy, Default, Args)]
pub(crate) struct WaitArgs {
    /// Wait until it is active on every matching edge; fail if an edge rejects it, or if none matches
    #[arg(long)]
    pub wait: bool,
    /// Like --wait, but fail if it is active on fewer than N edges
    #[arg(long, value_name = "N")]
    pub min_edges: Option<usize>,
}

impl WaitArgs {
    pub(crate) fn is_enabled(self) -> bool {
        self.wait || self.min_edges.is_some()
    }
}

/// A deployable resource, by kind and name.
#[derive(Debug, Clone)]
pub(crate) struct ResourceRef {
    pub name: String,
    pub kind: &'static Kind,
}

impl ResourceRef {
    /// Parses the positional arguments `NAME` or `KIND NAME`.
    pub(crate) fn from_args(
        first: String,
        second: Option<String>,
        kind: &'static Kind,
        accepts: fn(&Kind) -> bool,
    ) -> Result<Self, String> {
        let Some(name) = second else {
            return Ok(Self { name: first, kind });
        };
        match kinds::find(&first).filter(|kind| accepts(kind)) {
            Some(kind) => Ok(Self { name, kind }),
            None => Err(format!(
                "unknown kind {first:?}, expected a kind such as api or dictionary; a name with spaces needs quotes"
            )),
        }
    }
}

/// Raw arguments of a [`ResourceRef`].
#[derive(Debug, Args)]
struct RawArgs {
    /// ID or name
    name: String,
    /// Name, if the first argument is a kind
    #[arg(hide = true, value_name = "NAME", conflicts_with = "kind")]
    name_behind_kind: Option<String>,
    /// Resource kind
    #[arg(long, short, value_name = "KIND", default_value = "api", value_parser = kinds::parser(is_deployable))]
    kind: &'static Kind,
}

const fn is_deployable(kind: &Kind) -> bool {
    kind.is_deployable
}

impl FromArgMatches for ResourceRef {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let raw = RawArgs::from_arg_matches(matches)?;
        Self::from_args(raw.name, raw.name_behind_kind, raw.kind, is_deployable)
            .map_err(|message| Error::raw(ErrorKind::InvalidValue, message))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for ResourceRef {
    fn augment_args(command: Command) -> Command {
        RawArgs::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        RawArgs::augment_args_for_update(command)
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::args::{self, command::Cli};

    fn history(words: &str) -> Result<ResourceRef, String> {
        let words = format!("tidegate history {words}");
        match Cli::try_parse_from(words.split(' ')).map(|cli| cli.command) {
            Ok(args::Command::History(what)) => Ok(what),
            Ok(other) => panic!("{other:?}"),
            Err(error) => Err(error.to_string()),
        }
    }

    #[test]
    fn accepts_kind_before_or_after_name() {
        for (words, name, kind) in [
            ("Orders", "Orders", "api"),
            ("api", "api", "api"),
            ("api Orders", "Orders", "api"),
            ("dictionary api", "api", "dictionary"),
            ("Red --kind dictionary", "Red", "dictionary"),
        ] {
            let what = history(words).unwrap();
            assert_eq!(
                (what.name.as_str(), what.kind.name),
                (name, kind),
                "{words}"
            );
        }
    }

    #[test]
    fn rejects_two_names_or_kinds() {
        let parse_error = history("My Orders").unwrap_err();
        assert!(parse_error.contains("needs quotes"), "{parse_error}");
        let parse_error = history("api Orders --kind dictionary").unwrap_err();
        assert!(parse_error.contains("--kind"), "{parse_error}");
    }
}
