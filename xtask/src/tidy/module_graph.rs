//! Finds which sibling modules use which, from the paths in their tokens. Tests are left out.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::anyhow;
use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The modules that each module uses.
pub(super) type Graph = BTreeMap<String, BTreeSet<String>>;

/// A source file: its module path, which is empty for the root, and its text.
pub(super) struct Source {
    pub module: Vec<String>,
    pub text: String,
}

/// Returns the graph of the modules directly below `parent`, which is empty for a crate's root. A name that the parent
/// re-exports counts for the module that it comes from, also if it is imported from the root.
pub(super) fn of(sources: &[Source], parent: &[String]) -> anyhow::Result<Graph> {
    let sources = sources
        .iter()
        .filter(|source| source.module.starts_with(parent));
    let modules: BTreeSet<_> = sources
        .clone()
        .filter_map(|source| source.module.get(parent.len()))
        .collect();
    let (mut exported, mut used) = (BTreeMap::new(), Vec::new());
    for Source { module, text } in sources {
        let tokens: TokenStream = text
            .parse()
            .map_err(|error| anyhow!("{}: {error}", module.join("::")))?;
        let (mut paths, user) = (Vec::new(), module.get(parent.len()));
        // The parent's own paths are relative to it.
        collect(tokens, user.map_or(&[][..], |_| module), &mut paths);
        for path in paths {
            match (user, path.strip_prefix(parent), &path[..]) {
                (Some(user), Some([name, ..]), _) => used.push((user, name.clone())),
                (Some(user), None, [name]) if !modules.contains(name) => {
                    used.push((user, name.clone()))
                }
                (None, _, [first, .., name]) if modules.contains(first) => {
                    exported.insert(name.clone(), first.clone());
                }
                _ => {}
            }
        }
    }
    let mut graph = Graph::new();
    for (user, name) in used {
        let owner = modules.get(&name).copied().or(exported.get(&name));
        graph
            .entry(user.clone())
            .or_default()
            .extend(owner.filter(|owner| *owner != user).cloned());
    }
    Ok(graph)
}

/// Adds the paths into the crate that `tokens` in `module` have, each from the root.
fn collect(tokens: TokenStream, module: &[String], paths: &mut Vec<Vec<String>>) {
    let tokens = Vec::from_iter(tokens);
    let mut at = 0;
    while let Some(token) = tokens.get(at) {
        match (token, &tokens[at + 1..]) {
            (TokenTree::Group(group), rest) if group.stream().to_string() == "cfg (test)" => {
                at += rest.iter().position(ends_item).map_or(0, |end| end + 1);
            }
            (TokenTree::Ident(word), [TokenTree::Ident(name), TokenTree::Group(body), ..])
                if word == "mod" =>
            {
                collect(
                    body.stream(),
                    &[module, &[name.to_string()]].concat(),
                    paths,
                );
                at += 2;
            }
            (TokenTree::Ident(word), _) if word == "use" && module.is_empty() => {
                at += expand(&tokens[at + 1..], Vec::new(), paths)
            }
            (TokenTree::Ident(word), [colon, ..])
                if (word == "crate" || word == "super") && is_colon(colon) =>
            {
                at += expand(&tokens[at..], module.to_vec(), paths) - 1;
            }
            (TokenTree::Group(group), _) => collect(group.stream(), module, paths),
            _ => {}
        }
        at += 1;
    }
}

/// Adds the path or the tree of paths that `tokens` start with, relative to `base`. Returns the number of its tokens.
fn expand(tokens: &[TokenTree], mut base: Vec<String>, paths: &mut Vec<Vec<String>>) -> usize {
    let mut at = 0;
    loop {
        match tokens.get(at) {
            Some(TokenTree::Ident(name)) if name == "crate" => base.clear(),
            Some(TokenTree::Ident(name)) if name == "super" => drop(base.pop()),
            Some(TokenTree::Ident(name)) if name == "self" => {}
            Some(TokenTree::Ident(name)) => base.push(name.to_string()),
            Some(TokenTree::Group(group)) if group.delimiter() == Delimiter::Brace => {
                let inner = Vec::from_iter(group.stream());
                for tree in inner
                    .split(|token| is_punct(token, ','))
                    .filter(|tree| !tree.is_empty())
                {
                    expand(tree, base.clone(), paths);
                }
                return at + 1;
            }
            _ => break,
        }
        if !tokens
            .get(at + 1..at + 3)
            .is_some_and(|next| next.iter().all(is_colon))
        {
            at += 1;
            break;
        }
        at += 3;
    }
    paths.push(base);
    at
}

fn ends_item(token: &TokenTree) -> bool {
    is_punct(token, ';')
        || matches!(token, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace)
}

fn is_colon(token: &TokenTree) -> bool {
    is_punct(token, ':')
}

fn is_punct(token: &TokenTree, character: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == character)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn used_by_a(text: &str) -> Vec<String> {
        let source = |module: &[&str], text: &str| Source {
            module: module.iter().map(ToString::to_string).collect(),
            text: text.to_owned(),
        };
        let sources = [
            source(&[], "pub use self::{c::{inner::Exported}};"),
            source(&["a", "inner"], text),
            source(&["b"], ""),
            source(&["c"], ""),
        ];
        Vec::from_iter(of(&sources, &[]).unwrap().remove("a").unwrap_or_default())
    }

    #[test]
    fn every_way_to_name_a_module_counts() {
        assert_eq!(used_by_a("use crate::{a::X, b::{self, Y}};"), ["b"]);
        assert_eq!(used_by_a("use super::super::b::Y;"), ["b"]);
        assert_eq!(used_by_a("use crate::Exported;"), ["c"]);
        assert_eq!(used_by_a("fn f() { log!(crate::b::f::<u8>()) }"), ["b"]);
    }

    #[test]
    fn the_modules_of_a_folder_have_their_own_graph() {
        let sources = [
            ("x", "pub use self::c::Exported;"),
            ("x/a", "use super::b::Y; use crate::{Exported, d::Z};"),
            ("x/b", ""),
            ("x/c", ""),
            ("x/d", ""),
        ]
        .map(|(module, text)| Source {
            module: module.split('/').map(str::to_owned).collect(),
            text: text.to_owned(),
        });
        let graph = of(&sources, &["x".to_owned()]).unwrap();
        assert_eq!(Vec::from_iter(&graph["a"]), ["b", "c"]);
    }

    #[test]
    fn siblings_comments_and_tests_do_not() {
        for text in [
            "use super::b;",
            "/// [`crate::b`]\npub(crate) fn f() {}",
            "#[cfg(test)] mod tests { use crate::b; }",
            "mod m { use super::super::b; }",
        ] {
            assert_eq!(used_by_a(text), [""; 0], "{text}");
        }
    }
}
