//! The collections that scores depend on.

use serde_json::Value;
use tidegate_model::{
    page::PAGE,
    ruleset::{RULESET, RULESET_FUNCTION},
};
use tidegate_state::{ApiId, Collection as _, Documents, EnvironmentId, ReadError, StateReader};

/// The rulesets of an environment.
pub const RULESETS: Documents<'static> = Documents::new(RULESET.name());
/// Their functions, by file name.
pub const FUNCTIONS: Documents<'static> = Documents::new(RULESET_FUNCTION.name());
/// The pages of an environment. Those in OpenAPI and AsyncAPI have a secondary key, their [`page_key`].
pub const PAGES: Documents<'static> = Documents::new(PAGE.name());

/// Rulesets per environment.
pub const RULESETS_MAX: usize = 32;
/// Functions per environment.
pub const FUNCTIONS_MAX: usize = 100;
/// OpenAPI and AsyncAPI pages per API.
pub const PAGES_MAX: usize = 32;

/// Returns the digests of a page's API and of the page, so that the index alone shows whether a score is current.
pub fn page_key(page: &Value) -> String {
    let prefix = key_prefix(page["api"].as_str().unwrap_or_default());
    format!("{prefix}{}", blake3::hash(page.to_string().as_bytes()))
}

/// Returns the digest and the ID of each OpenAPI and AsyncAPI page of an API.
///
/// # Errors
/// When the state cannot be read.
pub fn pages_of(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
) -> Result<Vec<(String, String)>, ReadError> {
    // Concurrent writes can exceed a limit by a few.
    let found = PAGES.keys_from(state, environment, &key_prefix(api_id), None, 2 * PAGES_MAX)?;
    Ok(found.items)
}

/// An ID may contain any separator.
fn key_prefix(api_id: &str) -> String {
    format!("{}/", blake3::hash(api_id.as_bytes()))
}
