//! What is deployed, as people name it: `deploy Orders`, `deploy Colours --kind dictionary`, or with the kind in front
//! as `get` has it: `deploy dictionary Colours`.

use clap::{ArgMatches, Args, Command, Error, FromArgMatches, error::ErrorKind};

use crate::commands::kinds::{self, Kind};

/// Whether a command waits for edges.
#[derive(Debug, Clone, Copy, Default, Args)]
pub(crate) struct WaitArgs {
    /// Wait until every entitled edge has it active, or say which refused it
    #[arg(long)]
    pub wait: bool,
    /// As --wait, and fail if it is then active on fewer edges
    #[arg(long, value_name = "N")]
    pub min_edges: Option<usize>,
}

impl WaitArgs {
    pub(crate) fn is_asked(self) -> bool {
        self.wait || self.min_edges.is_some()
    }
}

/// Something that is deployed, by kind and name.
#[derive(Debug, Clone)]
pub(crate) struct Deployed {
    pub name: String,
    pub kind: &'static Kind,
}

impl Deployed {
    /// Makes sense of one word, which is a name, or of two, which are a kind and a name.
    pub(crate) fn of(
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
                "{first:?} is no kind, such as api or dictionary; a name with spaces needs quotes"
            )),
        }
    }
}

/// The arguments behind a [`Deployed`].
#[derive(Debug, Args)]
struct Given {
    /// Id or name
    name: String,
    /// The name, if a kind stands before it
    #[arg(hide = true, value_name = "NAME", conflicts_with = "kind")]
    name_behind_kind: Option<String>,
    /// What it is
    #[arg(long, short, value_name = "KIND", default_value = "api", value_parser = kinds::parser(is_deployable))]
    kind: &'static Kind,
}

const fn is_deployable(kind: &Kind) -> bool {
    kind.is_deployable
}

impl FromArgMatches for Deployed {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let given = Given::from_arg_matches(matches)?;
        Self::of(
            given.name,
            given.name_behind_kind,
            given.kind,
            is_deployable,
        )
        .map_err(|message| Error::raw(ErrorKind::InvalidValue, message))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for Deployed {
    fn augment_args(command: Command) -> Command {
        Given::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Given::augment_args_for_update(command)
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::args::{self, command::Cli};

    fn history(words: &str) -> Result<Deployed, String> {
        let words = format!("tidegate history {words}");
        match Cli::try_parse_from(words.split(' ')).map(|cli| cli.command) {
            Ok(args::Command::History(what)) => Ok(what),
            Ok(other) => panic!("{other:?}"),
            Err(error) => Err(error.to_string()),
        }
    }

    #[test]
    fn a_kind_may_stand_before_the_name_or_behind_it() {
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
    fn two_names_or_two_kinds_are_refused() {
        let refused = history("My Orders").unwrap_err();
        assert!(refused.contains("needs quotes"), "{refused}");
        let refused = history("api Orders --kind dictionary").unwrap_err();
        assert!(refused.contains("--kind"), "{refused}");
    }
}
