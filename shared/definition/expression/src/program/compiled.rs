//! A compiled expression.

use std::{fmt, sync::Arc};

use super::{compile, node::Node};
use crate::{error::CompileError, requirements::Requirements, syntax};

/// A compiled expression. Clones share it, so that its regular expressions keep their caches.
#[derive(Clone)]
pub(crate) struct Program {
    pub(super) root: Arc<Node>,
    pub(super) needs: Requirements,
    pub(super) variables: Arc<[Box<str>]>,
}

/// Whether constant folding is enabled. Tests compare both modes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Folding {
    On,
    Off,
}

impl Program {
    /// Compiles the inside of the braces; positions are counted from `offset`.
    pub(crate) fn compile(source: &str, offset: usize) -> Result<Self, CompileError> {
        Self::compile_with(source, offset, Folding::On)
    }

    pub(crate) fn compile_with(
        source: &str,
        offset: usize,
        folding: Folding,
    ) -> Result<Self, CompileError> {
        let expr = syntax::parse(source, offset)?;
        compile::program(&expr, folding)
    }

    /// Returns the bodies that the program reads.
    pub(crate) fn needs(&self) -> Requirements {
        self.needs
    }

    /// Returns `true` if the program uses the variable.
    pub(crate) fn mentions(&self, variable: &str) -> bool {
        self.variables.iter().any(|known| **known == *variable)
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Program")
            .field("needs", &self.needs)
            .field("variables", &self.variables)
            .finish_non_exhaustive()
    }
}
