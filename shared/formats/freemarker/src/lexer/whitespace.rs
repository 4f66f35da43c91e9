//! FreeMarker's white-space stripping, and the directives `<#t>`, `<#lt>`, `<#rt>` and `<#nt>`.

use super::pieces::{Kind, Piece};

/// Drops the whitespace that only lays out tags. No piece of text has a line break before its end.
pub(crate) fn stripped<'s>(pieces: &[Piece<'s>]) -> Vec<Piece<'s>> {
    let ends_line = |kind: &Kind<'_>| matches!(kind, Kind::Text(text) if text.ends_with('\n'));
    let mut kinds: Vec<Kind<'s>> = pieces.iter().map(|piece| piece.kind).collect();
    drop_between_definitions(&mut kinds);
    let mut rest = &mut kinds[..];
    for original in pieces.split_inclusive(|piece| ends_line(&piece.kind)) {
        let (line, after) = rest.split_at_mut(original.len());
        strip_line(line);
        rest = after;
    }
    let lines = pieces.iter().map(|piece| piece.line);
    lines
        .zip(kinds)
        .map(|(line, kind)| Piece { line, kind })
        .collect()
}

fn is_blank(kind: &Kind<'_>) -> bool {
    matches!(kind, Kind::Text(text) if text.trim().is_empty())
}

/// Empties whitespace between assignments, settings, comments and the ends of the template.
fn drop_between_definitions(kinds: &mut [Kind<'_>]) {
    let prints_nothing = |kind: Option<&Kind<'_>>| match kind {
        None | Some(Kind::Comment) => true,
        Some(Kind::Tag { name, inside }) => {
            matches!(*name, "assign" | "global" | "setting") && inside.contains(['=', '+', '-'])
        }
        Some(_) => false,
    };
    let mut at = 0;
    while at < kinds.len() {
        let end = at + kinds[at..].iter().take_while(|kind| is_blank(kind)).count();
        let has_neighbour = at > 0 || end < kinds.len();
        if has_neighbour && prints_nothing(kinds[..at].last()) && prints_nothing(kinds.get(end)) {
            kinds[at..end].fill(Kind::Text(""));
        }
        at = end + 1;
    }
}

fn strip_line(line: &mut [Kind<'_>]) {
    let has = |tag: &str| {
        line.iter()
            .any(|kind| matches!(kind, Kind::Tag { name, .. } if *name == tag))
    };
    let (trims_left, trims_right) = (has("t") || has("lt"), has("t") || has("rt"));
    // What is captured by `<#assign x>…</#assign>` is no output of the line.
    let mut captures = 0_usize;
    let last = line.len() - 1;
    let mut has_tag = false;
    let has_output = line.iter().enumerate().any(|(at, kind)| match kind {
        Kind::Tag { .. } | Kind::Comment => {
            has_tag = true;
            captures = open_captures(captures, kind, &line[at..]);
            false
        }
        _ if captures > 0 => false,
        Kind::Text(text) => !(text.is_empty() || is_blank(kind) && (at == 0 || at == last)),
        Kind::Print(_) => true,
    });
    let has_only_tags = has_tag && !has_output && !has("nt") && !trims_left && !trims_right;
    if let Some(Kind::Text(text)) = line.first_mut()
        && (trims_left || has_only_tags)
    {
        *text = text.trim_start();
    }
    if let Some(Kind::Text(text)) = line.last_mut()
        && (trims_right || has_only_tags)
    {
        *text = text.trim_end();
    }
}

/// Counts the capturing assignments that start and end on this line; `rest` is the line from `kind` on.
fn open_captures(open: usize, kind: &Kind<'_>, rest: &[Kind<'_>]) -> usize {
    let is_end = |kind: &Kind<'_>| {
        matches!(
            kind,
            Kind::Tag {
                name: "/#assign" | "/#global",
                ..
            }
        )
    };
    match kind {
        Kind::Tag {
            name: "assign" | "global",
            inside,
        } if !inside.contains(['=', '+', '-']) && rest.iter().any(is_end) => open + 1,
        _ if is_end(kind) => open.saturating_sub(1),
        _ => open,
    }
}
