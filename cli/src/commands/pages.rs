//! Reading a paged list to its end.

use crate::failure::Failure;

/// Page size for listing.
pub(super) const PAGE_SIZE: u32 = 500;

/// Returns the items of all pages. `fetch` takes a page token, and returns that page's items and the next token.
pub(super) async fn all_pages<T>(
    mut fetch: impl AsyncFnMut(String) -> Result<(Vec<T>, String), Failure>,
) -> Result<Vec<T>, Failure> {
    let mut all = Vec::new();
    let mut page_token = String::new();
    loop {
        let (items, next) = fetch(page_token).await?;
        all.extend(items);
        if next.is_empty() {
            return Ok(all);
        }
        page_token = next;
    }
}
