//! A compiled stylesheet and its top-level declarations.

use std::collections::BTreeMap;

use tidegate_xpath::{
    CompileError, Expr,
    number::DecimalSymbols,
    tree::{Name, Str},
};

use super::{
    body::{Binding, Body},
    pattern::Pattern,
    top,
};

/// A compiled stylesheet.
#[derive(Debug)]
pub struct Stylesheet {
    pub(crate) templates: Vec<Template>,
    /// Template rules by mode; the first match wins.
    pub(crate) rules: BTreeMap<String, Vec<Rule>>,
    /// Positions of templates by name.
    pub(crate) named: BTreeMap<String, usize>,
    pub(crate) globals: Vec<Global>,
    pub(crate) keys: Vec<Key>,
    pub(crate) output: OutputRules,
    pub(crate) spaces: Vec<SpaceRule>,
    pub(crate) formats: BTreeMap<String, DecimalSymbols>,
}

impl Stylesheet {
    /// Compiles a stylesheet.
    ///
    /// # Errors
    /// The text is not an XSLT 1.0 stylesheet, or uses an unsupported construct, which the error
    /// names.
    pub fn compile(text: &str) -> Result<Self, CompileError> {
        top::compile(text)
    }

    /// The names of the parameters it takes.
    pub fn parameters(&self) -> impl Iterator<Item = &str> {
        let parameters = self.globals.iter().filter(|global| global.is_parameter);
        parameters.map(|global| &*global.binding.name.local)
    }
}

#[derive(Debug)]
pub(crate) struct Template {
    pub(crate) parameters: Vec<Binding>,
    pub(crate) body: Body,
}

/// A pattern that leads to a template.
#[derive(Debug)]
pub(crate) struct Rule {
    pub(crate) pattern: Pattern,
    pub(crate) priority: f64,
    pub(crate) template: usize,
}

#[derive(Debug)]
pub(crate) struct Global {
    pub(crate) binding: Binding,
    pub(crate) is_parameter: bool,
}

#[derive(Debug)]
pub(crate) struct Key {
    pub(crate) name: String,
    pub(crate) patterns: Vec<Pattern>,
    pub(crate) value: Expr,
}

/// `xsl:strip-space` or `xsl:preserve-space` for one kind of element.
#[derive(Debug)]
pub(crate) struct SpaceRule {
    /// `None` for every namespace.
    pub(crate) uri: Option<Str>,
    /// `None` for every name.
    pub(crate) local: Option<Str>,
    pub(crate) strips: bool,
}

#[derive(Debug, Default)]
pub(crate) struct OutputRules {
    /// `None` chooses XML or HTML from the result.
    pub(crate) method: Option<Method>,
    pub(crate) omits_declaration: bool,
    pub(crate) standalone: Option<bool>,
    pub(crate) doctype_public: Option<String>,
    pub(crate) doctype_system: Option<String>,
    pub(crate) indents: Option<bool>,
    pub(crate) media_type: Option<String>,
    pub(crate) cdata_elements: Vec<Name>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Method {
    Xml,
    Html,
    Text,
}
