//! The hooks of the kind `Category`, and the categories of APIs.
//!
//! The entries of a definition's `categories` are resolved when they are read, so no change of a category rewrites an
//! API.

use serde_json::Value;
use tidegate_control_access::decode;
pub(crate) use tidegate_model::category::Category;
use tidegate_model::{
    Violation,
    category::{CATEGORIES_MAX, CATEGORY, parse_key},
    check_name,
    document::PlainKind,
};
use tidegate_state::{
    ApiRecord, Collection as _, DocumentRecord, Documents, ReadError, StateReader, level,
};

use crate::{
    AdminError, lookup, media,
    resource::{self, Request, plain::PlainHooks},
};

/// Further entries of a definition are ignored.
const PER_API_MAX: usize = 100;
/// Leaves room in a key for a dash and three digits.
const NUMBERED_KEY_BYTES_MAX: usize = 60;

const CATEGORIES: Documents<'static> = Documents {
    kind: CATEGORY.name,
    level: level::MEDIA,
    is_global: false,
};

pub(crate) struct Categories;

impl PlainHooks for Categories {
    fn definition(&self) -> &'static PlainKind {
        &CATEGORY
    }

    fn level(&self) -> u32 {
        CATEGORIES.level
    }

    fn is_found_by_key(&self) -> bool {
        true
    }

    /// The category's key comes first.
    fn keys(&self, canonical: &Value) -> Vec<String> {
        let category = Category::of(canonical);
        let mut keys = vec![category.key];
        keys.extend(media::use_keys(None, &category.id, category.picture));
        keys
    }

    fn resolve(
        &self,
        Request {
            state, environment, ..
        }: Request<'_>,
        before: Option<&Value>,
        canonical: &mut Value,
    ) -> Result<(), AdminError> {
        let (category, before) = (Category::of(canonical), before.map(Category::of));
        if before.is_none() {
            resource::check_count(state, environment, CATEGORIES, CATEGORIES_MAX)?;
        }
        let key = match &before {
            _ if !canonical["key"].is_null() => category.key,
            // A new name must not take the category from its APIs.
            Some(before) => before.key.clone(),
            None => free_key(state, environment, &category.key)?,
        };
        if let Some(other) = CATEGORIES.by_key(state, environment, &key)?
            && before.is_none_or(|before| before.id != other.value.id)
        {
            let name = other.value.name;
            let expected = format!("a unique key: the category {name:?} already has this one");
            return Err(Violation::new("key", format!("{key:?}"), expected).into());
        }
        canonical["key"] = key.into();
        if let Some(hash) = category.picture {
            media::require_image(state, environment, "picture", &hash)?;
            canonical["picture"] = hash.into();
        }
        Ok(())
    }
}

/// Returns `key`, with a number if it is taken. Different names, such as `C` and `C++`, can give the same key.
fn free_key(state: &dyn StateReader, environment: &str, key: &str) -> Result<String, ReadError> {
    let stem = key.get(..NUMBERED_KEY_BYTES_MAX).unwrap_or(key);
    let (mut free, mut number) = (key.to_owned(), 1);
    while CATEGORIES.by_key(state, environment, &free)?.is_some() {
        number += 1;
        free = format!("{stem}-{number}");
    }
    Ok(free)
}

/// Returns the categories of an environment by their order, and then by name.
pub(crate) fn all(state: &dyn StateReader, environment: &str) -> Result<Vec<Category>, AdminError> {
    let mut found = Vec::new();
    crate::page::for_each(
        |after| CATEGORIES.list(state, environment, after, CATEGORIES_MAX),
        |stored| found.push(decode(&stored.value).map(|document| Category::of(&document))),
    )?;
    let mut all = found.into_iter().collect::<Result<Vec<_>, _>>()?;
    all.sort_by_cached_key(|category| (category.order, category.name.to_lowercase()));
    Ok(all)
}

/// Returns the keys of the categories that the document of an API names. An entry that names none is as written.
pub(crate) fn keys_of(
    state: &dyn StateReader,
    environment: &str,
    document: &Value,
) -> Result<Vec<String>, AdminError> {
    let entries = document["categories"].as_array().into_iter().flatten();
    let mut keys = Vec::new();
    for entry in entries.take(PER_API_MAX).filter_map(Value::as_str) {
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
    environment: &str,
    category: &str,
    api: &ApiRecord,
) -> Result<bool, AdminError> {
    // Most definitions have none, and need not be parsed.
    if memchr::memmem::find(&api.document, br#""categories""#).is_none() {
        return Ok(false);
    }
    let wanted = resolve(state, environment, category)?;
    let keys = keys_of(state, environment, &lookup::document(api)?)?;
    Ok(wanted.is_some_and(|wanted| keys.iter().any(|key| key.eq_ignore_ascii_case(&wanted))))
}

/// Returns the key of the category that `entry` names, or else `entry`; `None` if it could name none.
fn resolve(
    state: &dyn StateReader,
    environment: &str,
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
