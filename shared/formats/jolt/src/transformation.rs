//! A specification: its operations in order.

use serde::Serialize;
use serde_json::Value;
use tidegate_json::Node;

use crate::{
    cardinality::Cardinality,
    default::Default,
    error::{CompileError, TransformError},
    json_type::kind,
    limits::{Budget, DEPTH_MAX, KEYS_MAX, OPERATIONS_MAX, SPEC_DEPTH_MAX, WORK_MAX, check_depth},
    modify::{Mode, Modify},
    remove::Remove,
    shift::Shift,
    sort::sort,
};

/// A compiled specification.
#[derive(Debug)]
pub struct Transformation(Vec<Operation>);

#[derive(Debug)]
enum Operation {
    Shift(Shift),
    Default(Default),
    Remove(Remove),
    Cardinality(Cardinality),
    Modify(Modify),
    Sort,
}

/// The supported operations, for error messages.
const OPERATIONS: &str = "shift, default, remove, cardinality, sort, modify-overwrite-beta, \
     modify-default-beta or modify-define-beta";

impl Transformation {
    /// Compiles a list of operations, or a single operation.
    ///
    /// # Errors
    /// Fails with the path of the part that is invalid or too large.
    pub fn compile(specification: &Value) -> Result<Self, CompileError> {
        let operations = match specification {
            Value::Array(operations) => operations.as_slice(),
            operation @ Value::Object(_) => std::slice::from_ref(operation),
            other => {
                let expected = "a list of operations";
                return Err(CompileError::new("", kind(other), expected));
            }
        };
        if operations.is_empty() || operations.len() > OPERATIONS_MAX {
            let found = format!("{} operations", operations.len());
            let expected = format!("1 to {OPERATIONS_MAX} operations");
            return Err(CompileError::new("", found, expected));
        }
        let compiled = operations.iter().enumerate();
        let compiled = compiled.map(|(index, operation)| compile_operation(operation, index));
        compiled.collect::<Result<_, _>>().map(Self)
    }

    /// Returns whether it can drop or overwrite a field of a document.
    #[must_use]
    pub fn withholds(&self) -> bool {
        self.0.iter().any(|operation| match operation {
            Operation::Shift(_) | Operation::Remove(_) => true,
            Operation::Modify(modify) => modify.overwrites(),
            Operation::Default(_) | Operation::Cardinality(_) | Operation::Sort => false,
        })
    }

    /// Transforms a document.
    ///
    /// A `shift` that matches nothing returns null.
    ///
    /// # Errors
    /// Fails if a limit of [`crate::limits`] is exceeded, or `default` cannot handle an array.
    pub fn apply(&self, document: Value) -> Result<Value, TransformError> {
        self.apply_within(WORK_MAX, document)
    }

    /// Like [`Transformation::apply`], with a work limit below [`WORK_MAX`], for callers that
    /// cannot block that long.
    ///
    /// # Errors
    /// [`TransformError::Work`] if the limit is exceeded, else as [`Transformation::apply`].
    pub fn apply_within(&self, work_max: u64, document: Value) -> Result<Value, TransformError> {
        check_depth(&document, DEPTH_MAX)?;
        apply_all(&self.0, document, &mut Budget::new(work_max))
    }

    /// Like [`Transformation::apply_within`], from a parsed body to JSON text. A `shift` at the start reads the body in place.
    ///
    /// # Errors
    /// As [`Transformation::apply_within`].
    pub fn apply_to_text(
        &self,
        work_max: u64,
        document: Node<'_>,
    ) -> Result<Vec<u8>, TransformError> {
        let budget = &mut Budget::new(work_max);
        let [Operation::Shift(shift), rest @ ..] = &*self.0 else {
            return Ok(text_of(&apply_all(&self.0, document.to_value(), budget)?));
        };
        budget.charge(document)?;
        let output = shift.apply(document, budget)?;
        Ok(match rest {
            [] => text_of(&output),
            _ => text_of(&apply_all(rest, output.into_value(), budget)?),
        })
    }
}

fn apply_all(
    operations: &[Operation],
    mut value: Value,
    budget: &mut Budget,
) -> Result<Value, TransformError> {
    for operation in operations {
        budget.charge(&value)?;
        value = match operation {
            Operation::Shift(shift) => shift.apply(&value, budget)?.into_value(),
            Operation::Default(default) => default.apply(value, budget)?,
            Operation::Remove(remove) => remove.apply(value, budget)?,
            Operation::Cardinality(cardinality) => cardinality.apply(value, budget)?,
            Operation::Modify(modify) => modify.apply(value, budget)?,
            Operation::Sort => sort(value),
        };
        check_depth(&value, DEPTH_MAX)?;
    }
    Ok(value)
}

fn text_of(value: &impl Serialize) -> Vec<u8> {
    // JSON values have text as keys, so they always serialise.
    serde_json::to_vec(value).unwrap_or_default()
}

fn compile_operation(operation: &Value, index: usize) -> Result<Operation, CompileError> {
    let path = format!("[{index}]");
    let name = operation.get("operation").and_then(Value::as_str);
    // The reference engine also accepts Java class names for the built-in operations.
    let name = name.map(|name| match name {
        "com.bazaarvoice.jolt.Shiftr" => "shift",
        "com.bazaarvoice.jolt.Defaultr" => "default",
        "com.bazaarvoice.jolt.Removr" => "remove",
        "com.bazaarvoice.jolt.Sortr" => "sort",
        "com.bazaarvoice.jolt.CardinalityTransform" => "cardinality",
        "com.bazaarvoice.jolt.Modifier$Overwritr" => "modify-overwrite-beta",
        "com.bazaarvoice.jolt.Modifier$Defaultr" => "modify-default-beta",
        "com.bazaarvoice.jolt.Modifier$Definr" => "modify-define-beta",
        name => name,
    });
    if name == Some("sort") {
        return Ok(Operation::Sort);
    }
    let spec_path = format!("{path}.spec");
    let spec = operation.get("spec");
    let spec = || {
        let spec = spec.ok_or_else(|| CompileError::new(&spec_path, "nothing", "an object"))?;
        check_size(spec, &spec_path)?;
        Ok(spec)
    };
    match name {
        Some("shift") => Shift::compile(spec()?, &spec_path).map(Operation::Shift),
        Some("default") => Default::compile(spec()?, &spec_path).map(Operation::Default),
        Some("remove") => Remove::compile(spec()?, &spec_path).map(Operation::Remove),
        Some("cardinality") => {
            Cardinality::compile(spec()?, &spec_path).map(Operation::Cardinality)
        }
        Some("modify-overwrite-beta") => {
            Modify::compile(spec()?, Mode::Overwrite, &spec_path).map(Operation::Modify)
        }
        Some("modify-default-beta") => {
            Modify::compile(spec()?, Mode::Default, &spec_path).map(Operation::Modify)
        }
        Some("modify-define-beta") => {
            Modify::compile(spec()?, Mode::Define, &spec_path).map(Operation::Modify)
        }
        found => {
            let found = found.unwrap_or("nothing");
            let path = format!("{path}.operation");
            Err(CompileError::new(path, found, OPERATIONS))
        }
    }
}

fn check_size(spec: &Value, path: &str) -> Result<(), CompileError> {
    fn count(value: &Value, left: usize) -> Option<usize> {
        let left = left.checked_sub(1)?;
        let children: Box<dyn Iterator<Item = &Value>> = match value {
            Value::Array(items) => Box::new(items.iter()),
            Value::Object(fields) => Box::new(fields.values()),
            _ => return Some(1),
        };
        children
            .map(|child| count(child, left))
            .try_fold(1_usize, |sum, child| Some(sum.saturating_add(child?)))
    }
    match count(spec, SPEC_DEPTH_MAX) {
        None => Err(CompileError::new(
            path,
            "a deeply nested object",
            format!("at most {SPEC_DEPTH_MAX} levels"),
        )),
        Some(keys) if keys > KEYS_MAX => Err(CompileError::new(
            path,
            format!("{keys} keys"),
            format!("at most {KEYS_MAX}"),
        )),
        Some(_) => Ok(()),
    }
}
