//! Runs a transformation on a thread with a large stack.

use std::{
    cell::{Cell, RefCell},
    sync::Arc,
};

use tidegate_xpath::{
    Limits, TransformError, WorkBudget, tree,
    tree::{Name, NodeRef},
};

use super::{
    builder::Builder,
    output,
    runner::{Runner, TransformResult},
};
use crate::stylesheet::Stylesheet;

/// Stack size for nested templates. It is reserved, not committed.
const STACK_BYTES: usize = 64 * 1024 * 1024;
/// The result of a transformation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// The text, in UTF-8.
    pub text: String,
    /// Its media type, by the stylesheet or its method of output.
    pub media_type: String,
}

/// Transforms on a thread with enough stack.
pub(crate) fn transform(
    stylesheet: &Stylesheet,
    document: &str,
    parameters: &[(String, String)],
    limits: &Limits,
) -> TransformResult<Output> {
    std::thread::scope(|scope| {
        let work = || run(stylesheet, document, parameters, limits);
        let thread = std::thread::Builder::new()
            .name("xslt".to_owned())
            .stack_size(STACK_BYTES)
            .spawn_scoped(scope, work);
        match thread.map(std::thread::ScopedJoinHandle::join) {
            Ok(Ok(outcome)) => outcome,
            Ok(Err(_panic)) => Err(TransformError::Dynamic(
                "the transformation failed".to_owned(),
            )),
            Err(_no_thread) => Err(TransformError::Limit("threads")),
        }
    })
}

fn run(
    stylesheet: &Stylesheet,
    document: &str,
    parameters: &[(String, String)],
    limits: &Limits,
) -> TransformResult<Output> {
    let strips = |parent: &Name| !stylesheet.strips_space(parent);
    let work = WorkBudget::new(limits);
    let source = tree::parse(document, &strips, &work)?;
    let runner = Runner {
        stylesheet,
        limits: *limits,
        parameters,
        work,
        bytes: Cell::new(0),
        documents: RefCell::new(vec![Arc::new(source)]),
        variables: RefCell::default(),
        frame: Cell::new(0),
        globals: RefCell::default(),
        keys: RefCell::default(),
    };
    let mut out = Builder::default();
    let root = NodeRef {
        document: 0,
        index: 0,
    };
    runner.apply(&[root], "", &[], &mut out, 0)?;
    let result = out.finish();
    output::write(&result, &stylesheet.output, limits.bytes)
}

impl Stylesheet {
    /// Transforms a document. `parameters` override the stylesheet's parameters of the same name;
    /// unknown ones are ignored.
    ///
    /// # Errors
    /// The document is not well-formed XML, the stylesheet fails on it, or a limit is reached.
    pub fn transform(
        &self,
        document: &str,
        parameters: &[(String, String)],
        limits: &Limits,
    ) -> Result<Output, TransformError> {
        transform(self, document, parameters, limits)
    }
}
