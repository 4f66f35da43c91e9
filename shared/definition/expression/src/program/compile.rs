//! Syntax tree to program: resolves names and folds constants.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    compiled::{Folding, Program},
    documents::compile_xpath,
    fold::folded,
    node::{ChainStep, Kind, Node, PathSource, Pattern, Steps, XPathResultType, XPathSource},
    secrets::SecretCall,
};
use crate::{
    error::{CompileError, EvalErrorKind},
    json_path::JsonPath,
    methods::{
        Function, Method, ResolveError, compile_anchored, find_constant, find_static,
        json_to_string, known_class,
    },
    requirements::{EvalCost, Requirements},
    scope::{Key, SECRETS, Segment},
    syntax::{BinaryOp, Expr, ExprKind, UnaryOp},
    value::{Text, Value},
};

/// Compiles a tree.
pub(super) fn program(expr: &Expr, folding: Folding) -> Result<Program, CompileError> {
    let mut compiler = Compiler {
        folding,
        needs: Requirements::NONE,
        variables: BTreeSet::new(),
    };
    let root = compiler.node(expr)?;
    Ok(Program {
        root: Arc::new(root),
        needs: compiler.needs,
        variables: compiler.variables.into_iter().collect(),
    })
}

struct Compiler {
    folding: Folding,
    needs: Requirements,
    variables: BTreeSet<Box<str>>,
}

type Compiled = Result<Node, CompileError>;

impl Compiler {
    fn node(&mut self, expr: &Expr) -> Compiled {
        let kind = match &expr.kind {
            ExprKind::Null => Kind::Constant(Value::Null),
            ExprKind::Bool(value) => Kind::Constant((*value).into()),
            ExprKind::Integer(value) => Kind::Constant((*value).into()),
            ExprKind::Float(value) => Kind::Constant((*value).into()),
            ExprKind::Text(text) => Kind::Constant(text.clone().into()),
            ExprKind::Variable(_) => return self.path(expr),
            ExprKind::Property { is_safe: false, .. } | ExprKind::Index { is_safe: false, .. } => {
                return self.path(expr);
            }
            ExprKind::Name(name) => Kind::Property {
                target: Box::new(Node {
                    at: expr.at,
                    kind: Kind::This,
                }),
                key: Key::new(Text::from(name.as_str())),
                is_safe: false,
            },
            ExprKind::Property { target, name, .. } => Kind::Property {
                target: self.boxed(target)?,
                key: Key::new(Text::from(name.as_str())),
                is_safe: true,
            },
            ExprKind::Call {
                target,
                name,
                arguments,
                is_safe,
            } => self.call(expr.at, target, name, arguments, *is_safe)?,
            ExprKind::Function { name, arguments } => self.function(expr.at, name, arguments)?,
            ExprKind::Static {
                class,
                member,
                arguments,
            } => self.static_member(expr.at, class, member, arguments.as_deref())?,
            ExprKind::Unary { op, operand } => {
                let operand = self.boxed(operand)?;
                match op {
                    UnaryOp::Not => Kind::Not(operand),
                    UnaryOp::Minus => Kind::Negate(operand),
                    UnaryOp::Plus => Kind::Plus(operand),
                }
            }
            ExprKind::Binary { op, left, right } => self.binary(*op, left, right)?,
            ExprKind::InstanceOf { operand, class } => Kind::InstanceOf {
                class: known_class(class).ok_or_else(|| unknown_class(expr.at, class))?,
                operand: self.boxed(operand)?,
            },
            _ => self.composite(expr)?,
        };
        Ok(self.fold(Node { at: expr.at, kind }))
    }

    /// Compiles conditionals, loops, list and map literals, and null-safe indexes.
    fn composite(&mut self, expr: &Expr) -> Result<Kind, CompileError> {
        Ok(match &expr.kind {
            ExprKind::Index { target, index, .. } => Kind::Index {
                target: self.boxed(target)?,
                index: self.boxed(index)?,
                is_safe: true,
            },
            ExprKind::Ternary {
                condition,
                then,
                otherwise,
            } => Kind::Ternary {
                condition: self.boxed(condition)?,
                then: self.boxed(then)?,
                otherwise: self.boxed(otherwise)?,
            },
            ExprKind::Elvis { value, otherwise } => Kind::Elvis {
                value: self.boxed(value)?,
                otherwise: self.boxed(otherwise)?,
            },
            ExprKind::Select {
                target,
                mode,
                predicate,
            } => Kind::Select {
                target: self.boxed(target)?,
                which: *mode,
                predicate: self.boxed(predicate)?,
            },
            ExprKind::Project { target, body } => Kind::Project {
                target: self.boxed(target)?,
                body: self.boxed(body)?,
            },
            ExprKind::List(items) => Kind::List(self.all(items)?),
            ExprKind::Map(entries) => {
                let entries = entries
                    .iter()
                    .map(|(key, value)| Ok((key.clone(), self.node(value)?)))
                    .collect::<Result<_, CompileError>>()?;
                Kind::Map(entries)
            }
            _ => {
                return Err(CompileError::new(
                    expr.at,
                    expr.to_string(),
                    "a supported expression",
                ));
            }
        })
    }

    fn call(
        &mut self,
        at: usize,
        target: &Expr,
        name: &str,
        arguments: &[Expr],
        is_safe: bool,
    ) -> Result<Kind, CompileError> {
        if name == "get" && matches!(&target.kind, ExprKind::Variable(name) if name == SECRETS) {
            self.variables.insert(SECRETS.into());
            let call = SecretCall::compile(self.all(arguments)?.into());
            return Ok(Kind::Secret(call.map(Box::new)));
        }
        let method = method(at, name, arguments.len())?;
        let target = self.boxed(target)?;
        if name == "toString" && target.is_json_path_result() {
            return Ok(json_text(*target, is_safe));
        }
        let mut arguments = self.all(arguments)?;
        self.compile_pattern(&method, &mut arguments)?;
        Ok(Kind::Call {
            target,
            method,
            arguments,
            is_safe,
        })
    }

    fn static_member(
        &mut self,
        at: usize,
        class: &str,
        member: &str,
        arguments: Option<&[Expr]>,
    ) -> Result<Kind, CompileError> {
        let class = known_class(class).ok_or_else(|| unknown_class(at, class))?;
        if let (None, Some(value)) = (arguments, find_constant(class, member)) {
            return Ok(Kind::Constant(value));
        }
        Ok(Kind::Static {
            function: static_function(at, class, member, arguments)?,
            arguments: self.all(arguments.unwrap_or_default())?,
        })
    }

    fn binary(&mut self, op: BinaryOp, left: &Expr, right: &Expr) -> Result<Kind, CompileError> {
        if op != BinaryOp::Matches {
            return Ok(Kind::Binary {
                op,
                left: self.boxed(left)?,
                right: self.boxed(right)?,
            });
        }
        let left = self.boxed(left)?;
        let pattern = self.node(right)?;
        let pattern = match &pattern.kind {
            Kind::Constant(Value::Text(text)) => Pattern::Known(
                compile_anchored(text).map_err(|kind| compile_error(right.at, kind))?,
            ),
            _ => Pattern::Computed(Box::new(pattern)),
        };
        if !matches!(&pattern, Pattern::Known(pattern) if pattern.is_linear()) {
            self.raise_cost(EvalCost::Superlinear);
        }
        Ok(Kind::Matches { left, pattern })
    }

    /// Replaces a constant regular expression among the arguments by its compiled form.
    fn compile_pattern(
        &mut self,
        method: &Method,
        arguments: &mut [Node],
    ) -> Result<(), CompileError> {
        let Some(first) = arguments.first_mut() else {
            return Ok(());
        };
        let compiled = match &first.kind {
            Kind::Constant(Value::Text(source)) => method.compile_pattern(source),
            _ => None,
        };
        if let Some(compiled) = compiled {
            first.kind = Kind::Constant(compiled.map_err(|kind| compile_error(first.at, kind))?);
        }
        let pattern = match &first.kind {
            Kind::Constant(pattern) => Some(pattern),
            _ => None,
        };
        if method.is_superlinear(pattern) {
            self.raise_cost(EvalCost::Superlinear);
        }
        Ok(())
    }

    fn function(
        &mut self,
        at: usize,
        name: &str,
        arguments: &[Expr],
    ) -> Result<Kind, CompileError> {
        match (name, arguments) {
            ("jsonPath", [document, path]) => {
                let document = self.boxed(document)?;
                let path_node = self.node(path)?;
                let path = match &path_node.kind {
                    Kind::Constant(Value::Text(text)) => PathSource::Known(
                        JsonPath::compile(text).map_err(|kind| compile_error(path.at, kind))?,
                    ),
                    _ => PathSource::Computed(Box::new(path_node)),
                };
                if !matches!(&path, PathSource::Known(path) if path.is_linear()) {
                    self.raise_cost(EvalCost::Superlinear);
                }
                Ok(Kind::JsonPath { document, path })
            }
            ("xpath", [document, path]) => self.xpath(document, path, XPathResultType::Text),
            ("xpath", [document, path, result_type]) => {
                self.xpath(document, path, parse_result_type(result_type)?)
            }
            ("xmlEscape", [text]) => Ok(Kind::XmlEscape(self.boxed(text)?)),
            ("jsonPath" | "xmlEscape" | "xpath", _) => Err(CompileError::new(
                at,
                format!("#{name} with {} arguments", arguments.len()),
                match name {
                    "jsonPath" => "two arguments",
                    "xpath" => "two or three arguments",
                    _ => "one argument",
                },
            )),
            _ => Err(CompileError::new(
                at,
                format!("function #{name}"),
                "#jsonPath, #xpath or #xmlEscape",
            )),
        }
    }

    fn xpath(
        &mut self,
        document: &Expr,
        path: &Expr,
        result_type: XPathResultType,
    ) -> Result<Kind, CompileError> {
        self.raise_cost(EvalCost::Superlinear);
        let document = self.boxed(document)?;
        let path_node = self.node(path)?;
        let path = match &path_node.kind {
            Kind::Constant(Value::Text(text)) => XPathSource::Known(
                compile_xpath(text).map_err(|kind| compile_error(path.at, kind))?,
            ),
            _ => XPathSource::Computed(Box::new(path_node)),
        };
        Ok(Kind::XPath {
            document,
            path,
            result_type,
        })
    }

    /// Compiles a variable with the plain properties and indexes below it into one path.
    fn path(&mut self, expr: &Expr) -> Compiled {
        let mut below = Vec::new();
        let mut base = expr;
        let variable = loop {
            match &base.kind {
                ExprKind::Property {
                    target,
                    is_safe: false,
                    ..
                }
                | ExprKind::Index {
                    target,
                    is_safe: false,
                    ..
                } => {
                    below.push(base);
                    base = target;
                }
                ExprKind::Variable(name) if name != "this" && name != "root" => break Some(name),
                _ => break None,
            }
        };
        let Some(variable) = variable else {
            return self.access_chain(base, &below);
        };
        let mut steps = Vec::with_capacity(below.len());
        for step in below.iter().rev() {
            steps.push(match &step.kind {
                ExprKind::Property { name, .. } => {
                    ChainStep::Known(Segment::Key(Key::new(Text::from(name.as_str()))))
                }
                ExprKind::Index { index, .. } => index_step(self.node(index)?),
                _ => continue,
            });
        }
        self.record_variable(variable, steps.first());
        Ok(Node {
            at: expr.at,
            kind: Kind::Path {
                variable: variable.as_str().into(),
                steps: collect_steps(steps),
            },
        })
    }

    /// Compiles properties and indexes on a base that is not a variable.
    fn access_chain(&mut self, base: &Expr, below: &[&Expr]) -> Compiled {
        let mut node = match &base.kind {
            ExprKind::Variable(name) => Node {
                at: base.at,
                // There is no root object; `#root` is null as it is for the reference engine.
                kind: match name.as_str() {
                    "this" => Kind::This,
                    _ => Kind::Constant(Value::Null),
                },
            },
            _ => self.node(base)?,
        };
        for step in below.iter().rev() {
            let target = Box::new(node);
            let kind = match &step.kind {
                ExprKind::Index { index, .. } => Kind::Index {
                    target,
                    index: self.boxed(index)?,
                    is_safe: false,
                },
                ExprKind::Property { name, .. } => Kind::Property {
                    target,
                    key: Key::new(Text::from(name.as_str())),
                    is_safe: false,
                },
                _ => target.kind,
            };
            node = self.fold(Node { at: step.at, kind });
        }
        Ok(node)
    }

    /// Records what a path reads. A path without a constant first property may read the whole
    /// variable.
    fn record_variable(&mut self, variable: &str, first: Option<&ChainStep>) {
        let property = match first {
            Some(ChainStep::Known(segment)) => segment.as_key(),
            _ => None,
        };
        let reads_content = matches!(
            property,
            None | Some("content" | "jsonContent" | "xmlContent")
        );
        let reads_texts = match variable {
            "request" => {
                self.needs.request_content |= reads_content;
                reads_content
            }
            "response" => {
                self.needs.response_content |= reads_content;
                reads_content
            }
            // Policies may store body-sized strings in attributes.
            "context" => true,
            "message" => reads_content || property == Some("attributes"),
            _ => false,
        };
        if reads_texts {
            self.raise_cost(EvalCost::Linear);
        }
        self.variables.insert(variable.into());
    }

    fn raise_cost(&mut self, cost: EvalCost) {
        self.needs.cost = self.needs.cost.max(cost);
    }

    fn boxed(&mut self, expr: &Expr) -> Result<Box<Node>, CompileError> {
        self.node(expr).map(Box::new)
    }

    fn all(&mut self, exprs: &[Expr]) -> Result<Box<[Node]>, CompileError> {
        exprs.iter().map(|expr| self.node(expr)).collect()
    }

    fn fold(&self, node: Node) -> Node {
        if self.folding == Folding::Off {
            return node;
        }
        folded(node)
    }
}

/// Compiles `toString()` on a `#jsonPath` result, whose lists are formatted as JSON.
fn json_text(found: Node, is_safe: bool) -> Kind {
    let or_null = |args: &[Value]| match args {
        [Value::Null] => Ok(Value::Null),
        found => json_to_string(found),
    };
    Kind::Static {
        function: Function::Pure(if is_safe { or_null } else { json_to_string }),
        arguments: Box::new([found]),
    }
}

/// Parses the result type given as the third argument of `#xpath`.
fn parse_result_type(expr: &Expr) -> Result<XPathResultType, CompileError> {
    let name = match &expr.kind {
        ExprKind::Text(text) => text.as_str(),
        _ => "",
    };
    Ok(match name {
        "string" => XPathResultType::Text,
        "boolean" => XPathResultType::Boolean,
        "number" => XPathResultType::Number,
        "node" => XPathResultType::Node,
        "node_list" | "document_list" => XPathResultType::Nodes,
        _ => {
            let expected = "'string', 'boolean', 'number', 'node', 'node_list' or 'document_list'";
            return Err(CompileError::new(expr.at, expr.to_string(), expected));
        }
    })
}

fn index_step(index: Node) -> ChainStep {
    match &index.kind {
        Kind::Constant(Value::Text(text)) => ChainStep::Known(Segment::Key(Key::new(text.clone()))),
        Kind::Constant(Value::Integer(index)) => ChainStep::Known(Segment::Index(*index)),
        _ => ChainStep::Computed(index),
    }
}

fn collect_steps(steps: Vec<ChainStep>) -> Steps {
    let is_known = steps.iter().all(|step| matches!(step, ChainStep::Known(_)));
    if !is_known {
        return Steps::Computed(steps.into());
    }
    let segments = steps.into_iter().filter_map(|step| match step {
        ChainStep::Known(segment) => Some(segment),
        ChainStep::Computed(_) => None,
    });
    Steps::Known(segments.collect())
}

fn method(at: usize, name: &str, arguments: usize) -> Result<Method, CompileError> {
    Method::resolve(name, arguments).map_err(|error| match error {
        ResolveError::Name => CompileError::new(
            at,
            format!("method '{name}'"),
            "a method of text, number, list or map that expressions may call",
        ),
        ResolveError::ArgumentCount => CompileError::new(
            at,
            format!("method '{name}' with {arguments} arguments"),
            "as many arguments as the method takes",
        ),
    })
}

fn static_function(
    at: usize,
    class: &str,
    member: &str,
    arguments: Option<&[Expr]>,
) -> Result<Function, CompileError> {
    // As in Spring, a getter can be written as a property.
    let getter = || {
        let (first, rest) = member.split_at_checked(1).filter(|_| arguments.is_none())?;
        let name = first.to_ascii_uppercase() + rest;
        ["get", "is"]
            .into_iter()
            .find_map(|verb| find_static(class, &format!("{verb}{name}"), Some(0)))
    };
    find_static(class, member, arguments.map(<[Expr]>::len))
        .or_else(getter)
        .ok_or_else(|| {
            CompileError::new(
                at,
                match arguments {
                    Some(arguments) => {
                        format!("{class}.{member} with {} arguments", arguments.len())
                    }
                    None => format!("{class}.{member}"),
                },
                format!("a static member of {class} that expressions may use"),
            )
        })
}

fn unknown_class(at: usize, class: &str) -> CompileError {
    CompileError::new(
        at,
        format!("class {class}"),
        "a class that expressions may use, such as java.lang.Math or java.util.UUID",
    )
}

fn compile_error(at: usize, kind: EvalErrorKind) -> CompileError {
    match kind {
        EvalErrorKind::Unparsable { text, expected } => CompileError::new(at, text, expected),
        other => CompileError::new(at, other.to_string(), "a shorter or simpler one"),
    }
}
