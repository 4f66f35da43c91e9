//! A role, and the `spec` of its manifest.

use serde_json::{Map, Value, json};

use super::{Action, Permissions, Scope};
use crate::{
    Violation, limits,
    read::{JsonCursor, Label as _, ViolationCollector},
    tags::{fold, is_tag},
};

const TAGS_MAX: usize = 64;

/// A named set of permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// Its name, in upper case.
    pub name: String,
    /// Where it can be held.
    pub scope: Scope,
    /// What it allows there.
    pub permissions: Permissions,
    /// The sharding tags to which it confines its holders; empty if it does not.
    pub tags: Vec<String>,
}

impl Role {
    /// Reads the canonical document of the role `name`.
    ///
    /// # Errors
    /// Lists every violation.
    pub fn read(name: &str, document: &Value) -> Result<Self, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let role = Self::read_at(name, &JsonCursor::root(document, &collector));
        collector.finish(role)?.ok_or_else(Vec::new)
    }

    pub(super) fn read_at(name: &str, at: &JsonCursor<'_>) -> Option<Self> {
        if at.field("scope").is_none() {
            at.missing("scope", &Scope::names());
        }
        let scope = at.optional_label("scope")?;
        let tags = at.list("tags", TAGS_MAX);
        let tags = tags.iter().filter_map(|item| {
            let tag = item.as_text(limits::NAME)?;
            if !matches!(scope, Scope::Environment | Scope::Api) {
                item.fail("no tags: only environment and API roles can be confined");
            } else if !is_tag(&tag) {
                item.fail("a sharding tag, without ',' and '!'");
            }
            Some(tag)
        });
        Some(Self {
            name: name.to_owned(),
            scope,
            permissions: read_permissions(at, scope),
            tags: tags.collect(),
        })
    }

    /// Returns whether `tag` is one of its sharding tags, compared as edges compare them.
    #[must_use]
    pub fn has_tag(&self, tag: &str) -> bool {
        let tag = fold(tag);
        self.tags.iter().any(|own| fold(own) == tag)
    }

    /// Returns the canonical document of a role without tags.
    #[must_use]
    pub fn document(&self) -> Value {
        let permissions = self.permissions.letters();
        let permissions: Map<_, _> = permissions
            .map(|(name, letters)| (name.to_owned(), letters.into()))
            .collect();
        json!({"name": self.name, "scope": self.scope.name(), "permissions": permissions})
    }
}

fn read_permissions(at: &JsonCursor<'_>, scope: Scope) -> Permissions {
    let mut permissions = Permissions::default();
    let listed = at
        .field("permissions")
        .filter(|listed| listed.fields().is_some());
    for (name, actions) in listed.iter().flat_map(JsonCursor::entries) {
        let Some(name) = scope
            .permissions()
            .iter()
            .copied()
            .find(|known| known.into_str().eq_ignore_ascii_case(name))
        else {
            let known: Vec<_> = scope
                .permissions()
                .iter()
                .map(|known| known.into_str())
                .collect();
            actions.fail(format!(
                "a permission of the scope {}: {}",
                scope.name(),
                known.join(", ")
            ));
            continue;
        };
        // Gravitee lists the letters.
        let letters = match actions.value() {
            Value::Array(letters) => letters
                .iter()
                .map(Value::as_str)
                .collect::<Option<String>>(),
            letters => letters.as_str().map(str::to_owned),
        };
        match letters.as_deref().and_then(Action::bits) {
            Some(bits) => *permissions.0.entry(name).or_default() |= bits,
            None => actions.fail("some of the letters C, R, U and D"),
        }
    }
    permissions
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::{ROLE, built_in_roles};

    #[test]
    fn actions_are_letters_or_a_list_in_any_case() {
        let spec =
            json!({"scope": "api", "permissions": {"plan": "ur", "MEMBER": ["R"]}, "tags": ["EU"]});
        let role = Role::read("X", &spec).unwrap();
        let allowed: Vec<_> = role
            .permissions
            .iter(role.scope)
            .map(|one| one.to_string())
            .collect();
        assert_eq!(allowed, ["API_MEMBER[R]", "API_PLAN[R]", "API_PLAN[U]"]);
        assert!(role.has_tag("eu") && !role.has_tag("us"));
    }

    #[test]
    fn built_in_roles_read_back() {
        for role in built_in_roles() {
            assert_eq!(&Role::read(&role.name, &role.document()).unwrap(), role);
        }
    }

    #[test]
    fn violations_name_the_field() {
        for (spec, path) in [
            (json!({}), "scope"),
            (json!({"scope": "team"}), "scope"),
            (
                json!({"scope": "API", "permissions": {"USER": "R"}}),
                "permissions.USER",
            ),
            (
                json!({"scope": "API", "permissions": {"PLAN": "read"}}),
                "permissions.PLAN",
            ),
            (
                json!({"scope": "API", "permissions": ["PLAN"]}),
                "permissions",
            ),
            (json!({"scope": "API", "tags": ["!eu"]}), "tags[0]"),
            (json!({"scope": "APPLICATION", "tags": ["eu"]}), "tags[0]"),
            (json!({"scope": "API", "tag": ["eu"]}), "tag"),
        ] {
            let paths: Vec<_> = (ROLE.validate)(&spec)
                .into_iter()
                .map(|found| found.path)
                .collect();
            assert_eq!(paths, [path], "{spec}");
        }
    }
}
