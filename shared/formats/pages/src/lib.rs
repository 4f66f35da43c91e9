//! Renders documentation pages: evaluates their templates, resolves their links, and turns Markdown into sanitised HTML.
//!
//! Pages are untrusted, so the work for each is bounded by its size.

#![warn(missing_docs)]

mod asciidoc;
mod front_matter;
mod github;
mod links;
mod markdown;
mod marks;
mod render;
mod template;
#[cfg(test)]
mod tests;
mod unclosed;

pub use self::{
    front_matter::{front_matter, misplaced_setting},
    links::{Links, path_segment, relative_path},
    render::{evaluated, markdown_html, references, render},
    template::{TemplateError, Variables},
};
