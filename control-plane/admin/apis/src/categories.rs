//! The categories of APIs. The entries of a definition's `categories` are resolved when they are read, so no change of a
//! category rewrites an API.

use tidegate_control_admin_core::{AdminError, DraftSummary};
use tidegate_model::{
    category::{CATEGORY, parse_key},
    check_name,
};
use tidegate_state::{
    ApiRecord, Collection as _, DocumentRecord, Documents, EnvironmentId, ReadError, StateReader,
    level,
};

/// Further entries of a definition are ignored.
const PER_API_MAX: usize = 100;

pub const CATEGORIES: Documents<'static> = Documents {
    kind: CATEGORY.name(),
    level: level::MEDIA,
    is_global: false,
};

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

/// Returns whether an API is in the category with this key, name or ID.
pub(crate) fn contains(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    category: &str,
    api: &ApiRecord,
) -> Result<bool, AdminError> {
    // Most definitions have none, and need not be parsed.
    if memchr::memmem::find(&api.document, br#""categories""#).is_none() {
        return Ok(false);
    }
    let wanted = resolve(state, environment, category)?;
    let keys = keys_of(state, environment, &DraftSummary::of(api)?.categories)?;
    Ok(wanted.is_some_and(|wanted| keys.iter().any(|key| key.eq_ignore_ascii_case(&wanted))))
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
