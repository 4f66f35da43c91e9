//! Patterns (XSLT 1.0 §5.2): paths matched from right to left.

use tidegate_xpath::tree::NodeRef;
use tidegate_xpath::{
    Axis, Context, Environment, Namespaces, NodeTest, Path, Step, TransformError, axis_nodes,
    compile_path_pattern, test_matches,
};

/// One alternative of a pattern.
#[derive(Debug)]
pub(crate) struct Pattern {
    is_absolute: bool,
    /// Element and attribute steps. `is_anywhere` marks a step preceded by `//`.
    steps: Vec<PatternStep>,
}

#[derive(Debug)]
struct PatternStep {
    step: Step,
    is_anywhere: bool,
}

impl Pattern {
    /// Compiles the alternatives of a pattern.
    ///
    /// # Errors
    /// The source is invalid or not allowed in a pattern.
    pub(crate) fn compile(source: &str, namespaces: &Namespaces) -> Result<Vec<Self>, String> {
        let paths = compile_path_pattern(source, namespaces)?;
        paths.into_iter().map(Self::from_path).collect()
    }

    fn from_path(path: Path) -> Result<Self, String> {
        let mut steps = Vec::new();
        let mut is_anywhere = false;
        for step in path.steps {
            match step.axis {
                Axis::Child | Axis::Attribute => steps.push(PatternStep {
                    step,
                    is_anywhere: std::mem::take(&mut is_anywhere),
                }),
                Axis::DescendantOrSelf if step.predicates.is_empty() => is_anywhere = true,
                _ => return Err("a pattern has child and attribute steps only".to_owned()),
            }
        }
        if is_anywhere {
            return Err("a pattern does not end with //".to_owned());
        }
        Ok(Self {
            is_absolute: path.is_absolute,
            steps,
        })
    }

    /// Returns the default priority (§5.5).
    pub(crate) fn priority(&self) -> f64 {
        match self.steps.as_slice() {
            [only] if !self.is_absolute && only.step.predicates.is_empty() => match &only.step.test
            {
                NodeTest::Name(_) | NodeTest::Instruction(Some(_)) => 0.0,
                NodeTest::AnyOf(_) => -0.25,
                NodeTest::AnyName
                | NodeTest::Node
                | NodeTest::Text
                | NodeTest::Comment
                | NodeTest::Instruction(None) => -0.5,
            },
            _ => 0.5,
        }
    }

    /// Whether a node matches.
    pub(crate) fn matches(
        &self,
        node: NodeRef,
        env: &dyn Environment,
    ) -> Result<bool, TransformError> {
        if self.steps.is_empty() {
            env.charge(1)?;
            return Ok(node.index == 0);
        }
        self.matches_from(self.steps.len(), node, env)
    }

    /// Whether `node` matches the first `count` steps.
    fn matches_from(
        &self,
        count: usize,
        node: NodeRef,
        env: &dyn Environment,
    ) -> Result<bool, TransformError> {
        let Some(last) = count.checked_sub(1).and_then(|index| self.steps.get(index)) else {
            return Ok(!self.is_absolute || node.index == 0);
        };
        if !matches_step(&last.step, node, env)? {
            return Ok(false);
        }
        if count == 1 && !self.is_absolute {
            return Ok(true);
        }
        let mut above = parent(node, env);
        while let Some(parent) = above {
            if self.matches_from(count - 1, parent, env)? {
                return Ok(true);
            }
            if !last.is_anywhere {
                return Ok(false);
            }
            above = self::parent(parent, env);
        }
        Ok(false)
    }
}

fn parent(node: NodeRef, env: &dyn Environment) -> Option<NodeRef> {
    let document = env.document(node.document)?;
    let index = document.node(node.index)?.parent;
    (node.index != 0).then_some(NodeRef { index, ..node })
}

/// Returns `true` if a node matches a step's node test and predicates.
fn matches_step(step: &Step, node: NodeRef, env: &dyn Environment) -> Result<bool, TransformError> {
    env.charge(1)?;
    let Some(document) = env.document(node.document) else {
        return Ok(false);
    };
    let is_attribute = document.is_attribute(node.index);
    if node.index == 0
        || is_attribute != (step.axis == Axis::Attribute)
        || !test_matches(&document, node.index, step, env)
    {
        return Ok(false);
    }
    if step.predicates.is_empty() {
        return Ok(true);
    }
    let Some(parent) = parent(node, env) else {
        return Ok(false);
    };
    let mut siblings = axis_nodes(parent, step, env)?;
    for predicate in &step.predicates {
        let size = siblings.len();
        let mut kept = Vec::new();
        for (index, sibling) in siblings.into_iter().enumerate() {
            let context = Context {
                node: sibling,
                position: index + 1,
                size,
                current: node,
            };
            let holds = match predicate.evaluate(&context, env)? {
                #[expect(clippy::cast_precision_loss, reason = "positions are small")]
                tidegate_xpath::Value::Number(number) => number == (index + 1) as f64,
                other => other.to_boolean(),
            };
            if holds {
                kept.push(sibling);
            }
        }
        siblings = kept;
    }
    Ok(siblings.contains(&node))
}
