//! Finds out from its source which attributes of the request a script may set.

use super::tokens::code;

/// The attributes that a script may set. Any use of `context` that is not recognised counts as `Computed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AttributeWrites {
    None,
    /// Only those whose names are in the source.
    Literal,
    Computed,
}

impl AttributeWrites {
    pub(crate) fn of(script: &str) -> Self {
        let code = code(script);
        let uses = (0..code.len()).map(|at| match (&code[..at], &code[at..]) {
            (_, ["eval" | "Function" | "globalThis" | "\\", ..] | ["this", "[", ..]) => {
                Self::Computed
            }
            (_, ["context", rest @ ..]) if !code[..at].ends_with(&["."]) => Self::of_context(rest),
            ([.., "this" | ".", "."], ["context", rest @ ..]) => Self::of_context(rest),
            _ => Self::None,
        });
        uses.max().unwrap_or(Self::None)
    }

    fn of_context(rest: &[&str]) -> Self {
        match rest {
            [
                ".",
                "getAttribute" | "removeAttribute" | "properties" | "getProperties"
                | "dictionaries" | "getDictionaries",
                ..,
            ]
            | [".", "attribute", "(", _, ")", ..] => Self::None,
            [".", "attribute" | "setAttribute", "(", name, ",", ..] if is_literal(name) => {
                Self::Literal
            }
            [".", "attributes" | "getAttributes", rest @ ..] => {
                Self::of_map(rest.trim_prefix(&["(", ")"]))
            }
            _ => Self::Computed,
        }
    }

    fn of_map(rest: &[&str]) -> Self {
        let is_writer = |method: &str| {
            ["put", "set", "compute", "valueOf"]
                .iter()
                .any(|start| method.starts_with(start))
        };
        let after_entry = match rest {
            [".", method, "(", name, ",", ..] if is_writer(method) && is_literal(name) => {
                return Self::Literal;
            }
            [".", member, rest @ ..] if !is_writer(member) => rest,
            ["[", name, "]", rest @ ..] if is_literal(name) && !is_writer(&name[1..]) => rest,
            _ => return Self::Computed,
        };
        match after_entry {
            ["=", next, ..] | ["?" | "|", _, "=", next, ..] if *next != "=" => Self::Literal,
            _ => Self::None,
        }
    }
}

fn is_literal(token: &str) -> bool {
    token.starts_with(['\'', '"']) && !token.contains('\\')
}

#[cfg(test)]
mod tests {
    use super::AttributeWrites::{self, Computed, Literal, None};

    #[test]
    fn an_unrecognised_use_of_the_context_may_set_any_attribute() {
        for (script, expected) in [
            ("context.getAttribute(a); body.context = 1 // context", None),
            (
                "context.attributes['a'] == context.attributes().get(b)",
                None,
            ),
            ("context.setAttribute('a', b)", Literal),
            ("context.attributes.a = 1", Literal),
            ("context.getAttributes().put('a', b)", Literal),
            ("context.setAttribute('a' + b, c)", Computed),
            ("this.context.attribute(`a${b}`, c)", Computed),
            ("context.attributes[a] = b", Computed),
            ("context.attributes.putAll(a)", Computed),
            ("Object.assign(context.attributes, a)", Computed),
            ("update(context)", Computed),
            ("eval(a)", Computed),
        ] {
            assert_eq!(AttributeWrites::of(script), expected, "{script}");
        }
    }
}
