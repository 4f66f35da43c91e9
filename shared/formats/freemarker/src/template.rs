//! The compiled template, the entry point of the crate.

use tidegate_expression::{Escaping, Requirements, Scope};

use crate::{
    error::{RenderError, SyntaxError},
    escaping::joined_markup,
    limits::STEPS_MAX,
    needs::needs_of,
    parser, render, tree,
    tree::{Expression, Node},
};

/// A compiled template.
#[derive(Debug)]
pub struct Template {
    nodes: Vec<Node>,
    needs: Requirements,
}

impl Template {
    /// Compiles a template.
    ///
    /// # Errors
    /// The template has a syntax error or uses an unsupported feature.
    pub fn compile(source: &str) -> Result<Self, SyntaxError> {
        let nodes = parser::parse(source)?;
        let mut needs = Requirements::NONE;
        tree::each_expression(&nodes, &mut |expression| needs |= needs_of(expression));
        Ok(Self { nodes, needs })
    }

    /// Returns why a template must not be deployed although it compiles: a literal format that would be ignored.
    #[must_use]
    pub fn undeployable(source: &str) -> Option<SyntaxError> {
        let mut first = None;
        tree::each_expression(&parser::parse(source).ok()?, &mut |expression| {
            expression.each(&mut |part| {
                if let Expression::Unsupported(_, error) = part {
                    first.get_or_insert_with(|| (**error).clone());
                }
            });
        });
        first
    }

    /// Returns the first string with `"` or `<` that an expression joins with another value. [`Template::render_document`]
    /// sees only the result, so it cannot escape that value alone.
    #[must_use]
    pub fn joined_markup(source: &str) -> Option<String> {
        let mut first = None;
        tree::each_expression(&parser::parse(source).ok()?, &mut |expression| {
            expression.each(&mut |part| {
                if let Some(text) = joined_markup(part) {
                    first.get_or_insert_with(|| text.as_str().to_owned());
                }
            });
        });
        first
    }

    /// Returns the bodies that the template reads.
    #[must_use]
    pub fn needs(&self) -> Requirements {
        self.needs
    }

    /// Renders the template.
    ///
    /// # Errors
    /// A value is missing or has the wrong type, a limit is exceeded, or the template stops.
    pub fn render(&self, scope: &dyn Scope) -> Result<String, RenderError> {
        self.render_within(scope, STEPS_MAX)
    }

    /// Renders the template in at most `steps`, each of which handles one node or about 256 bytes of text.
    ///
    /// # Errors
    /// As [`Template::render`].
    pub fn render_within(&self, scope: &dyn Scope, steps: u32) -> Result<String, RenderError> {
        render::render(&self.nodes, scope, steps, Escaping::None)
    }

    /// Renders a document, in which no printed value can change the structure that the template's text gives it. A value
    /// that the template has escaped, as with `?json_string` or `?xml`, is not escaped again.
    ///
    /// # Errors
    /// As [`Template::render`].
    pub fn render_document(
        &self,
        scope: &dyn Scope,
        escaping: Escaping,
    ) -> Result<String, RenderError> {
        render::render(&self.nodes, scope, STEPS_MAX, escaping)
    }
}
