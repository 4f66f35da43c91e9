//! `results.md`: a section per subject, replaced when the subject is measured again.

use std::{
    fs,
    io::{self, Write as _},
    path::Path,
};

use crate::programs;

const HEADING: &str = "\n## ";

/// Replaces the section with this title, or appends it.
fn with_section(page: &str, title: &str, body: &str) -> String {
    let new = format!("{title}\n\n{}\n", body.trim_end());
    let mut parts: Vec<&str> = page.split(HEADING).collect();
    let existing = parts
        .iter()
        .skip(1)
        .position(|part| part.lines().next() == Some(title));
    match existing {
        Some(position) => parts[position + 1] = &new,
        None => parts.push(&new),
    }
    parts.join(HEADING)
}

/// Prints a section and writes it to `results.md`, replacing the one with the same title or
/// appending it.
pub(crate) fn publish(title: &str, body: &str) -> anyhow::Result<()> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("results.md");
    let page = fs::read_to_string(&file)?;
    fs::write(file, with_section(&page, title, body))?;
    print(title, body)
}

/// Prints a section without saving it.
pub(crate) fn print(title: &str, body: &str) -> anyhow::Result<()> {
    writeln!(io::stdout().lock(), "## {title}\n\n{body}")?;
    Ok(())
}

/// Writes a file that `results.md` shows.
pub(crate) fn write_beside(name: &str, content: &str) -> io::Result<()> {
    fs::write(Path::new(env!("CARGO_MANIFEST_DIR")).join(name), content)
}

/// Returns a description of the machine and of the measured build.
pub(crate) fn run_info() -> anyhow::Result<String> {
    run_info_with(&programs::folder()?)
}

/// Like [`run_info`], for the programs of another folder.
pub(crate) fn run_info_with(folder: &Path) -> anyhow::Result<String> {
    let cpu = fs::read_to_string("/proc/cpuinfo")?;
    let model = cpu
        .lines()
        .find_map(|line| line.strip_prefix("model name\t: "))
        .unwrap_or("unknown");
    let cores = std::thread::available_parallelism()?;
    let build = programs::describe(folder)?;
    Ok(format!("{model}, {cores} cores, with {build}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_only_section_with_same_title() {
        let page = "# Results\n\nIntroduction.\n";
        let page = with_section(page, "One", "1\n");
        let page = with_section(&page, "Two", "2");
        let page = with_section(&page, "One", "uno");
        assert_eq!(
            page,
            "# Results\n\nIntroduction.\n\n## One\n\nuno\n\n## Two\n\n2\n"
        );
    }
}
