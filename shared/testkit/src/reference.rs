//! Generates the manual's references of commands and settings from the programs' own declarations.

use std::{env, fmt::Write as _, fs, path::Path};

use anyhow::ensure;
use serde_json::Value;

/// Checks the page `docs/reference/NAME.md` of a program, and writes it first if `UPDATE_GENERATED` is set. `defaults` has the
/// defaults that its flags do not declare, by the names of their fields in kebab case.
///
/// # Errors
/// The page is out of date.
pub fn check(
    name: &str,
    introduction: &str,
    mut program: clap::Command,
    defaults: &Value,
) -> anyhow::Result<()> {
    program.build();
    let mut page = format!(
        "<!-- Generated from `{}` by `make fix`. -->\n\n{introduction}\n",
        program.get_name()
    );
    write_command(&program, None, program.get_name(), defaults, &mut page)?;
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../docs/reference/{name}.md"));
    if env::var_os("UPDATE_GENERATED").is_some() {
        fs::write(&path, &page)?;
    }
    ensure!(
        fs::read_to_string(path)? == page,
        "{name}.md is out of date: run `make fix`"
    );
    Ok(())
}

fn write_command(
    command: &clap::Command,
    parent: Option<&clap::Command>,
    path: &str,
    defaults: &Value,
    page: &mut String,
) -> std::fmt::Result {
    let depth = path.matches(' ').count();
    let about = command
        .get_long_about()
        .or(command.get_about())
        .map(ToString::to_string)
        .unwrap_or_default();
    writeln!(
        page,
        "\n{} {path}\n\n{}.",
        if depth < 2 { "##" } else { "###" },
        cell(&about).trim_end_matches('.')
    )?;
    // Subcommands inherit the global flags.
    let is_listed = |argument: &&clap::Arg| {
        !(argument.is_hide_set()
            || argument.get_id() == "help"
            || (argument.is_global_set() && depth > 0))
    };
    let repeats_parent = |argument: &&clap::Arg| {
        parent.is_some_and(|parent| {
            parent.get_arguments().any(|inherited| {
                inherited.get_id() == argument.get_id()
                    && inherited.get_help() == argument.get_help()
            })
        })
    };
    let (repeated, arguments): (Vec<_>, Vec<_>) = command
        .get_arguments()
        .filter(is_listed)
        .partition(repeats_parent);
    if let Some(parent) = parent.filter(|_| !repeated.is_empty()) {
        writeln!(
            page,
            "\nThe command also takes the settings of `{}`.",
            parent.get_name()
        )?;
    }
    if !arguments.is_empty() {
        writeln!(
            page,
            "\n| Argument | Default | Meaning |\n| --- | --- | --- |"
        )?;
    }
    for argument in arguments {
        write_argument(argument, defaults, page)?;
    }
    let mut subcommands = command
        .get_subcommands()
        .filter(|subcommand| !subcommand.is_hide_set() && subcommand.get_name() != "help");
    subcommands.try_for_each(|subcommand| {
        write_command(
            subcommand,
            Some(command),
            &format!("{path} {}", subcommand.get_name()),
            &Value::Null,
            page,
        )
    })
}

fn write_argument(argument: &clap::Arg, defaults: &Value, page: &mut String) -> std::fmt::Result {
    let takes_value = argument.get_action().takes_values();
    let short = argument
        .get_short()
        .map(|short| format!("`-{short}`, "))
        .unwrap_or_default();
    let name = argument.get_id().as_str().replace('_', "-");
    let variable = argument
        .get_env()
        .map(|variable| format!("<br>`{}`", variable.display()))
        .unwrap_or_default();
    let default = match &defaults[&name] {
        _ if argument.is_required_set() => "required".to_owned(),
        Value::Null => argument
            .get_default_values()
            .iter()
            .filter(|_| takes_value)
            .map(|value| format!("`{}`", value.display()))
            .collect::<Vec<_>>()
            .join(", "),
        Value::String(text) if text.is_empty() => String::new(),
        Value::String(text) => format!("`{text}`"),
        other => format!("`{other}`"),
    };
    let help = argument
        .get_long_help()
        .or(argument.get_help())
        .map(ToString::to_string)
        .unwrap_or_default();
    let choices = argument
        .get_possible_values()
        .into_iter()
        .filter(|value| takes_value && !value.is_hide_set());
    let choices = choices
        .map(|value| format!("`{}`", value.get_name()))
        .collect::<Vec<_>>()
        .join(", ");
    let choices = if choices.is_empty() {
        choices
    } else {
        format!(" Values: {choices}.")
    };
    let usage = argument.to_string().replace('|', "\\|");
    writeln!(
        page,
        "| {short}`{usage}`{variable} | {default} | {}.{choices} |",
        cell(&help).trim_end_matches('.')
    )
}

/// Puts a text on one line, in which nothing outside code is markup.
fn cell(text: &str) -> String {
    let line = text
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .replace('|', "\\|");
    let escaped = |(index, part): (usize, &str)| {
        if index % 2 == 0 {
            part.replace('<', "&lt;").replace('*', "\\*")
        } else {
            part.to_owned()
        }
    };
    line.split('`')
        .enumerate()
        .map(escaped)
        .collect::<Vec<_>>()
        .join("`")
}
