//! The state of one conversion: notices, violations and the copy budget.

use serde_json::{Value, json};

use super::fields::{Members, is_empty, take};
use crate::{
    read::{VIOLATIONS_MAX, member_path, shown},
    violation::{Notice, Violation},
};

/// The most remarks about one conversion: more help nobody.
const NOTICES_MAX: usize = 1000;
/// The most bytes of parts that are inherited in the old format and written out in the new one.
const COPIED_BYTES_MAX: usize = 4 * crate::document::SOURCE_BYTES_MAX;

/// What a conversion found out on its way.
#[derive(Default)]
pub(super) struct Conversion {
    copied_bytes: usize,
    notices: Vec<Notice>,
    violations: Vec<Violation>,
}

impl Conversion {
    /// Remarks that something behaves differently or is left out.
    pub(super) fn notice(&mut self, path: impl Into<String>, message: impl Into<String>) {
        if self.notices.len() < NOTICES_MAX {
            self.notices.push(Notice::new("converted", path, message));
        }
    }

    /// A copy of a part that several places inherited; a small file may not unfold to an endless document.
    pub(super) fn copy(&mut self, part: &Members, path: &str) -> Members {
        if self.copied_bytes <= COPIED_BYTES_MAX {
            self.copied_bytes += Value::Object(part.clone()).to_string().len();
        }
        if self.copied_bytes > COPIED_BYTES_MAX {
            let expected = format!("at most {COPIED_BYTES_MAX} bytes of inherited parts");
            self.wrong(path, &json!({}), &expected);
            return Members::new();
        }
        part.clone()
    }

    pub(super) fn wrong(&mut self, path: &str, value: &Value, expected: &str) {
        if self.violations.len() < VIOLATIONS_MAX {
            self.violations
                .push(Violation::new(path, shown(path, value), expected));
        }
    }

    /// The value as an object; another kind is reported.
    pub(super) fn object(&mut self, value: Value, path: &str) -> Option<Members> {
        match value {
            Value::Object(members) => Some(members),
            other => {
                self.wrong(path, &other, "an object");
                None
            }
        }
    }

    /// The value as a list of objects, each with its path; other kinds are reported.
    pub(super) fn objects(&mut self, value: Value, path: &str) -> Vec<(String, Members)> {
        let Value::Array(items) = value else {
            self.wrong(path, &value, "a list");
            return Vec::new();
        };
        let mut objects = Vec::with_capacity(items.len());
        for (index, item) in items.into_iter().enumerate() {
            let path = format!("{path}[{index}]");
            if let Some(members) = self.object(item, &path) {
                objects.push((path, members));
            }
        }
        objects
    }

    /// Takes the object that goes by one of `names`.
    pub(super) fn take_object(
        &mut self,
        from: &mut Members,
        names: &[&str],
        path: &str,
    ) -> Option<Members> {
        let value = take(from, names)?;
        self.object(
            value,
            &member_path(path, names.first().copied().unwrap_or("")),
        )
    }

    /// Takes the list of objects that goes by one of `names`.
    pub(super) fn take_objects(
        &mut self,
        from: &mut Members,
        names: &[&str],
        path: &str,
    ) -> Vec<(String, Members)> {
        let Some(value) = take(from, names) else {
            return Vec::new();
        };
        self.objects(
            value,
            &member_path(path, names.first().copied().unwrap_or("")),
        )
    }

    /// Remarks that every member that is left has no place in the new format.
    pub(super) fn left_out(&mut self, rest: &Members, path: &str) {
        for (name, value) in rest {
            if !is_empty(value) {
                let message = format!("{name} has no counterpart in v4 and is left out");
                self.notice(member_path(path, name), message);
            }
        }
    }

    pub(super) fn finish(
        self,
        new: Members,
        notices: &mut Vec<Notice>,
    ) -> Result<Members, Vec<Violation>> {
        if !self.violations.is_empty() {
            return Err(self.violations);
        }
        notices.extend(self.notices);
        Ok(new)
    }
}
