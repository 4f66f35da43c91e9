//! The state of one transformation: documents, variables and keys.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use tidegate_xpath::number::Signs;
use tidegate_xpath::tree::{Document, Name, NodeRef};
use tidegate_xpath::{Context, Limits, Machine, TransformError, Value, Work};

use super::builder::Builder;
use super::keys::KeyIndex;
use crate::stylesheet::{Binding, Content, Stylesheet};

pub(super) type Outcome<T> = Result<T, TransformError>;

impl Stylesheet {
    /// Whether text of blanks alone below an element is dropped; the last of the most exact rules decides.
    pub(super) fn strips_space(&self, name: &Name) -> bool {
        let exactness = |rule: &&crate::stylesheet::SpaceRule| {
            u8::from(rule.uri.is_some()) + u8::from(rule.local.is_some())
        };
        let fits = |rule: &&crate::stylesheet::SpaceRule| {
            rule.uri.as_ref().is_none_or(|uri| *uri == name.uri)
                && rule.local.as_ref().is_none_or(|local| *local == name.local)
        };
        let best = self.spaces.iter().filter(fits).max_by_key(exactness);
        best.is_some_and(|rule| rule.strips)
    }
}

/// A global variable on its way to a value.
#[derive(Clone, Debug)]
pub(super) enum GlobalState {
    InWork,
    Known(Value),
}

pub(super) struct Runner<'s> {
    pub(super) stylesheet: &'s Stylesheet,
    pub(super) limits: Limits,
    pub(super) parameters: &'s [(String, String)],
    pub(super) work: Work,
    pub(super) bytes: Cell<usize>,
    /// The source, and the values of variables with content.
    pub(super) documents: RefCell<Vec<Rc<Document>>>,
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

    /// Counts bytes that are kept.
    pub(super) fn keep(&self, bytes: usize) -> Outcome<()> {
        let all = self.bytes.get().saturating_add(bytes);
        self.bytes.set(all);
        if all > self.limits.bytes {
            return Err(TransformError::Limit("size of the result"));
        }
        Ok(())
    }

    /// Makes a document of its own of what instructions built.
    fn add_document(&self, document: Document) -> Value {
        let mut documents = self.documents.borrow_mut();
        let number = u32::try_from(documents.len()).unwrap_or(u32::MAX);
        documents.push(Rc::new(document));
        Value::Fragment(number)
    }

    /// The value of a variable, parameter or argument.
    pub(super) fn value(
        &self,
        binding: &Binding,
        context: &Context,
        depth: usize,
    ) -> Outcome<Value> {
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

    /// Runs with no variables but the global ones in scope, and puts the scope back.
    pub(super) fn in_new_frame<T>(&self, work: impl FnOnce() -> Outcome<T>) -> Outcome<T> {
        let (frame, mark) = (self.frame.get(), self.variables.borrow().len());
        self.frame.set(mark);
        let outcome = work();
        self.frame.set(frame);
        self.variables.borrow_mut().truncate(mark);
        outcome
    }

    fn global(&self, name: &Name) -> Outcome<Value> {
        let globals = self.stylesheet.globals.iter().enumerate();
        let found = globals
            .rev()
            .find(|(_, global)| global.binding.name == *name);
        let Some((index, global)) = found else {
            let reason = format!("the variable ${} has no value", name.written());
            return Err(TransformError::Dynamic(reason));
        };
        let state = self.globals.borrow().get(&index).cloned();
        match state {
            Some(GlobalState::Known(value)) => return Ok(value),
            Some(GlobalState::InWork) => {
                let reason = format!("the variable ${} depends on itself", name.written());
                return Err(TransformError::Dynamic(reason));
            }
            None => {}
        }
        self.globals.borrow_mut().insert(index, GlobalState::InWork);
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
        let known = GlobalState::Known(value.clone());
        self.globals.borrow_mut().insert(index, known);
        Ok(value)
    }
}

impl Machine for Runner<'_> {
    fn charge(&self, steps: u64) -> Outcome<()> {
        self.work.charge(steps)
    }

    fn document(&self, number: u32) -> Option<Rc<Document>> {
        self.documents.borrow().get(number as usize).cloned()
    }

    fn variable(&self, name: &Name) -> Outcome<Value> {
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

    fn key(&self, name: &str, value: &str, context: &Context) -> Outcome<Vec<NodeRef>> {
        let index = self.key_index(context.node.document)?;
        index.find(name, value)
    }

    fn signs(&self, name: Option<&str>) -> Outcome<Signs> {
        let known = self.stylesheet.formats.get(name.unwrap_or_default());
        match (known, name) {
            (Some(signs), _) => Ok(signs.clone()),
            (None, None) => Ok(Signs::default()),
            (None, Some(name)) => {
                let reason = format!("there is no decimal format {name}");
                Err(TransformError::Dynamic(reason))
            }
        }
    }
}
