//! The categories of APIs. The entries of a definition's `categories` are resolved when they are read, so no change of a
//! category rewrites an API.

use std::collections::BTreeMap;

use tidegate_control_admin_core::AdminError;
use tidegate_model::{
    category::{CATEGORY, parse_key},
    check_name,
};
use tidegate_state::{
    Collection as _, DocumentRecord, Documents, EnvironmentId, ReadError, StateReader,
};

/// Further entries of a definition are ignored.
const PER_API_MAX: usize = 100;

pub const CATEGORIES: Documents<'static> = Documents::new(CATEGORY.name());

/// Returns the keys of the categories that the entries of a draft name. An entry that names none is as written.
pub fn keys_of(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    entries: &[String],
) -> Result<Vec<String>, AdminError> {
    let mut keys = Vec::new();
    for entry in entries.iter().take(PER_API_MAX) {
        if let Some(key) = resolve(state, environment, entry)?
            && !keys.contains(&key)
        {
            keys.push(key);
        }
    }
    Ok(keys)
}

/// Finds the APIs of one category.
pub(crate) struct CategoryFilter<'a> {
    state: &'a dyn StateReader,
    environment: &'a EnvironmentId,
    key: Option<String>,
    /// The result for each list of entries; many APIs have the same.
    known: BTreeMap<Vec<String>, bool>,
}

impl<'a> CategoryFilter<'a> {
    /// `category` is a key, a name or an ID.
    pub(crate) fn new(
        state: &'a dyn StateReader,
        environment: &'a EnvironmentId,
        category: &str,
    ) -> Result<Self, AdminError> {
        Ok(Self {
            state,
            environment,
            key: resolve(state, environment, category)?,
            known: BTreeMap::new(),
        })
    }

    /// Returns whether one of the entries of a draft names the category.
    pub(crate) fn matches(&mut self, entries: &[String]) -> Result<bool, AdminError> {
        let Some(wanted) = &self.key else {
            return Ok(false);
        };
        if let Some(known) = self.known.get(entries) {
            return Ok(*known);
        }
        let keys = keys_of(self.state, self.environment, entries)?;
        let matches = keys.iter().any(|key| key.eq_ignore_ascii_case(wanted));
        self.known.insert(entries.to_vec(), matches);
        Ok(matches)
    }
}

/// Returns the key of the category that `entry` names, or else `entry`; `None` if it could name none.
fn resolve(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    entry: &str,
) -> Result<Option<String>, ReadError> {
    if entry.is_empty() || check_name(entry).is_err() {
        return Ok(None);
    }
    if let Some(key) = parse_key(entry)
        && CATEGORIES.by_key(state, environment, &key)?.is_some()
    {
        return Ok(Some(key));
    }
    let found = match CATEGORIES.get(state, environment, entry)? {
        None => CATEGORIES.by_name(state, environment, entry)?,
        found => found,
    };
    let key = |record: DocumentRecord| record.keys.into_iter().next();
    let key = found.and_then(|found| key(found.value));
    Ok(Some(key.unwrap_or_else(|| entry.to_owned())))
}
