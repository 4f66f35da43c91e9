//! `completion`, and what it makes shells ask for: commands, flags, and the names of what is in the cluster.

use std::{env, ffi::OsStr, time::Duration};

use clap::{ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use clap_complete::{ArgValueCompleter, CompleteEnv, CompletionCandidate, Shell, env::Shells};
use tokio::time::timeout;

use super::{
    apis, applications, edges,
    kinds::{self, Kind},
};
use crate::{
    args::{Cli, Global},
    failure::Failure,
    output, runtime,
};

/// The variable by which a shell asks; it holds the name of the shell.
const VARIABLE: &str = "TIDEGATE_COMPLETE";
/// Who types does not wait longer for names.
const PATIENCE: Duration = Duration::from_secs(2);

/// Prints what makes a shell ask this program.
pub(super) fn script(shell: Shell) -> Result<(), Failure> {
    let (shells, name) = (Shells::builtins(), shell.to_string());
    let unknown = || Failure::usage(format!("{name} is not known"));
    let shell = shells.completer(&name).ok_or_else(unknown)?;
    let mut script = Vec::new();
    shell.write_registration(VARIABLE, "tidegate", "tidegate", "tidegate", &mut script)?;
    output::raw(&script)
}

/// Answers a shell that asks, and ends the program then.
pub(crate) fn answer() {
    CompleteEnv::with_factory(|| with_names(Cli::command()))
        .var(VARIABLE)
        .complete();
}

/// What the value of an argument names.
#[derive(Debug, Clone, Copy)]
enum Subject {
    Of(&'static Kind),
    /// What another argument of the command says.
    OfGivenKind,
}

/// Lets arguments that name something complete, in all commands below this one.
fn with_names(command: Command) -> Command {
    let noun = command.get_name().to_owned();
    command.mut_subcommands(|command| {
        let verb = command.get_name().to_owned();
        let command = command.mut_args(|argument| {
            let path = (noun.as_str(), verb.as_str(), argument.get_id().as_str());
            let subject = match path {
                (_, _, "api") => Subject::Of(&apis::KIND),
                (_, _, "app") | ("app", "delete", "name") => Subject::Of(&applications::KIND),
                (_, _, "edge") | ("edges", _, "name") => Subject::Of(&edges::KIND),
                ("tidegate", _, "name" | "name_behind_kind") => Subject::OfGivenKind,
                _ => return argument,
            };
            argument.add(ArgValueCompleter::new(move |typed: &OsStr| {
                candidates(subject, typed)
            }))
        });
        with_names(command)
    })
}

/// Names that begin like what was typed. Nothing is said of a cluster that does not answer.
fn candidates(subject: Subject, typed: &OsStr) -> Vec<CompletionCandidate> {
    let Some(typed) = typed.to_str().filter(|typed| !typed.starts_with('-')) else {
        return Vec::new();
    };
    let named = named(subject).unwrap_or_default();
    let candidate = |(id, name): (String, String)| candidate(typed, id, name);
    named.into_iter().filter_map(candidate).collect()
}

fn candidate(typed: &str, id: String, name: String) -> Option<CompletionCandidate> {
    // A shell would take other names for several words; ids mean the same.
    let is_word = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.');
    let word = match name.starts_with(typed) {
        true if !name.is_empty() && name.chars().all(is_word) => name.clone(),
        false if !id.starts_with(typed) => return None,
        _ => id,
    };
    let help = Some(name).filter(|name| !name.is_empty());
    Some(CompletionCandidate::new(word).help(help.map(Into::into)))
}

/// Ids and names of everything that an argument could mean, by the command line so far.
fn named(subject: Subject) -> Option<Vec<(String, String)>> {
    let words = env::args_os().skip_while(|word| word != "--").skip(1);
    let command = Cli::command().ignore_errors(true);
    let matches = command.try_get_matches_from(words).ok()?;
    let global = Global::from_arg_matches(&matches).ok()?;
    let kind = match subject {
        Subject::Of(kind) => kind,
        Subject::OfGivenKind => given_kind(&matches)?,
    };
    let listed = async { timeout(PATIENCE, list(&global, kind)).await };
    runtime().ok()?.block_on(listed).ok()?.ok()
}

/// The kind that the innermost command was given.
fn given_kind(matches: &ArgMatches) -> Option<&'static Kind> {
    let (_, command) = matches.subcommand()?;
    let word = |id: &str| command.try_get_one::<String>(id).ok().flatten();
    match (word("name"), word("name_behind_kind")) {
        (Some(kind), Some(_name)) => kinds::find(kind).filter(|kind| kind.is_editable()),
        _ => command.try_get_one("kind").ok()?.copied(),
    }
}

async fn list(global: &Global, kind: &Kind) -> Result<Vec<(String, String)>, Failure> {
    if !kind.completes {
        return Ok(Vec::new());
    }
    let rows = kind.client.list(global).await?;
    let named = rows.iter().map(|row| {
        let text = |field: &str| row[field].as_str().unwrap_or_default().to_owned();
        (text("id"), text("name"))
    });
    Ok(named.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_are_no_words_complete_to_ids() {
        let word = |typed, name: &str| {
            let candidate = candidate(typed, "id-1".to_owned(), name.to_owned());
            candidate.map(|one| one.get_value().to_string_lossy().into_owned())
        };
        assert_eq!(word("", "Orders").as_deref(), Some("Orders"));
        assert_eq!(word("Or", "Orders").as_deref(), Some("Orders"));
        assert_eq!(word("Or", "Orders API").as_deref(), Some("id-1"));
        assert_eq!(word("id", "Orders").as_deref(), Some("id-1"));
        assert_eq!(word("", "").as_deref(), Some("id-1"));
        assert_eq!(word("x", "Orders"), None);
    }

    #[test]
    fn a_kind_is_known_wherever_it_stands() {
        for (words, kind) in [
            ("describe dictionary Co", "dictionary"),
            ("deploy Co --kind dictionary", "dictionary"),
            ("deploy dictionary Co", "dictionary"),
            ("export spg St", "shared-policy-group"),
            ("deploy Or", "api"),
        ] {
            let words = format!("tidegate {words}");
            let matches = Cli::command().try_get_matches_from(words.split(' '));
            assert_eq!(given_kind(&matches.unwrap()).unwrap().name, kind, "{words}");
        }
    }
}
