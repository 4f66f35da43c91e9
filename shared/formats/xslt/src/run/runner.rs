//! The state of one transformation: documents, variables and keys.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;
use std::sync::Arc;

use tidegate_xpath::number::DecimalSymbols;
use tidegate_xpath::tree::{Document, Name, NodeRef};
use tidegate_xpath::{Context, Environment, Limits, TransformError, Value, WorkBudget};

use super::builder::Builder;
use super::keys::KeyIndex;
use crate::stylesheet::{Binding, Content, Stylesheet};

pub(super) type TransformResult<T> = Result<T, TransformError>;

impl Stylesheet {
    /// Returns `true` if whitespace-only text in this element is stripped. The last of the most
    /// specific rules wins.
    pub(super) fn strips_space(&self, name: &Name) -> bool {
        let specificity = |rule: &&crate::stylesheet::SpaceRule| {
            u8::from(rule.uri.is_some()) + u8::from(rule.local.is_some())
        };
        let matches = |rule: &&crate::stylesheet::SpaceRule| {
            rule.uri.as_ref().is_none_or(|uri| *uri == name.uri)
                && rule.local.as_ref().is_none_or(|local| *local == name.local)
        };
        let best = self.spaces.iter().filter(matches).max_by_key(specificity);
        best.is_some_and(|rule| rule.strips)
    }
}

/// Evaluation state of a global variable.
#[derive(Clone, Debug)]
pub(super) enum GlobalState {
    Evaluating,
    Evaluated(Value),
}

pub(super) struct Runner<'s> {
    pub(super) stylesheet: &'s Stylesheet,
    pub(super) limits: Limits,
    pub(super) parameters: &'s [(String, String)],
    pub(super) work: WorkBudget,
    pub(super) bytes: Cell<usize>,
    /// The source document and the result tree fragments.
    pub(super) documents: RefCell<Vec<Arc<Document>>>,
    /// Variables in scope, the innermost last; those of the template that runs begin at `frame`.
    pub(super) variables: RefCell<Vec<(Name, Value)>>,
    pub(super) frame: Cell<usize>,
    pub(super) globals: RefCell<BTreeMap<usize, GlobalState>>,
    pub(super) keys: RefCell<HashMap<u32, Rc<KeyIndex>>>,
}

impl Runner<'_> {
    pub(super) fn len_of(&self, document: u32) -> u32 {
        self.document(document).map_or(0, |document| document.len())
    }

    /// Charges retained bytes to the size limit.
    pub(super) fn charge_bytes(&self, bytes: usize) -> TransformResult<()> {
        let all = self.bytes.get().saturating_add(bytes);
        self.bytes.set(all);
        if all > self.limits.bytes {
            return Err(TransformError::Limit("size of the result"));
        }
        Ok(())
    }

    /// Registers a result tree fragment as a document.
    fn add_document(&self, document: Document) -> Value {
        let mut documents = self.documents.borrow_mut();
        let number = u32::try_from(documents.len()).unwrap_or(u32::MAX);
        documents.push(Arc::new(document));
        Value::Fragment(number)
    }

    /// The value of a variable, parameter or argument.
    pub(super) fn value(
        &self,
        binding: &Binding,
        context: &Context,
        depth: usize,
    ) -> TransformResult<Value> {
        match &binding.value {
            Content::Select(select) => select.evaluate(context, self),
            Content::Body(body) if body.is_empty() => Ok(Value::text("")),
            Content::Body(body) => {
                let mut out = Builder::default();
                self.body(body, context, &mut out, depth)?;
                Ok(self.add_document(out.finish()))
            }
        }
    }

    pub(super) fn bind(&self, name: &Name, value: Value) {
        self.variables.borrow_mut().push((name.clone(), value));
    }

    /// Runs `work` with only global variables in scope, then restores the scope.
    pub(super) fn in_new_frame<T>(
        &self,
        work: impl FnOnce() -> TransformResult<T>,
    ) -> TransformResult<T> {
        let (frame, scope_start) = (self.frame.get(), self.variables.borrow().len());
        self.frame.set(scope_start);
        let outcome = work();
        self.frame.set(frame);
        self.variables.borrow_mut().truncate(scope_start);
        outcome
    }

    fn global(&self, name: &Name) -> TransformResult<Value> {
        let globals = self.stylesheet.globals.iter().enumerate();
        let found = globals
            .rev()
            .find(|(_, global)| global.binding.name == *name);
        let Some((index, global)) = found else {
            let reason = format!("the variable ${} has no value", name.qualified_name());
            return Err(TransformError::Dynamic(reason));
        };
        let state = self.globals.borrow().get(&index).cloned();
        match state {
            Some(GlobalState::Evaluated(value)) => return Ok(value),
            Some(GlobalState::Evaluating) => {
                let reason = format!("the variable ${} depends on itself", name.qualified_name());
                return Err(TransformError::Dynamic(reason));
            }
            None => {}
        }
        self.globals
            .borrow_mut()
            .insert(index, GlobalState::Evaluating);
        let given = self
            .parameters
            .iter()
            .find(|(known, _)| *known == *name.local);
        let value = match given.filter(|_| global.is_parameter && name.uri.is_empty()) {
            Some((_, text)) => Value::text(text.as_str()),
            None => {
                let root = NodeRef {
                    document: 0,
                    index: 0,
                };
                self.in_new_frame(|| self.value(&global.binding, &Context::at(root), 0))?
            }
        };
        let known = GlobalState::Evaluated(value.clone());
        self.globals.borrow_mut().insert(index, known);
        Ok(value)
    }
}

impl Environment for Runner<'_> {
    fn charge(&self, steps: u64) -> TransformResult<()> {
        self.work.charge(steps)
    }

    fn document(&self, number: u32) -> Option<Arc<Document>> {
        self.documents.borrow().get(number as usize).cloned()
    }

    fn variable(&self, name: &Name) -> TransformResult<Value> {
        let local = {
            let variables = self.variables.borrow();
            let own = variables.get(self.frame.get()..).unwrap_or_default();
            let found = own.iter().rev().find(|(known, _)| known == name);
            found.map(|(_, value)| value.clone())
        };
        match local {
            Some(value) => Ok(value),
            None => self.global(name),
        }
    }

    fn key(&self, name: &str, value: &str, context: &Context) -> TransformResult<Vec<NodeRef>> {
        let index = self.key_index(context.node.document)?;
        index.find(name, value)
    }

    fn decimal_symbols(&self, name: Option<&str>) -> TransformResult<DecimalSymbols> {
        let known = self.stylesheet.formats.get(name.unwrap_or_default());
        match (known, name) {
            (Some(signs), _) => Ok(signs.clone()),
            (None, None) => Ok(DecimalSymbols::default()),
            (None, Some(name)) => {
                let reason = format!("there is no decimal format {name}");
                Err(TransformError::Dynamic(reason))
            }
        }
    }
}
