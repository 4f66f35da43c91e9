//! Renders documentation pages: evaluates their templates, resolves their links, and turns Markdown into sanitised HTML.
//!
//! Pages are untrusted, so the work for each is bounded by its size.

#![warn(missing_docs)]

mod asciidoc;
mod links;
mod markdown;
mod marks;
mod render;
mod template;
#[cfg(test)]
mod tests;
mod unclosed;

pub use self::{
    links::{Links, path_segment, relative_path},
    markdown::front_matter,
    render::{evaluated, references, render},
    template::{TemplateError, Variables},
};
