//! Resolves the relative links of a page to other pages and to its attachments.

use std::collections::HashMap;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use tidegate_model::page::{Page, PageType};

/// Starts every `id` in rendered Markdown, so that none collides with one of the portal.
pub(crate) const ID_PREFIX: &str = "doc-";
/// Starts Gravitee's links, which go on with `api` or `portal` and the titles from the top.
const GRAVITEE: &str = "/#!/documentation/";

/// What the links of one page can lead to.
#[derive(Debug)]
pub struct Links<'a> {
    page: &'a Page,
    /// By the ID of the folder, and file name or title in lower case.
    children: HashMap<(&'a str, String), &'a Page>,
    parents: HashMap<&'a str, &'a str>,
    /// The first page of each folder, which a link to the folder leads to.
    firsts: HashMap<&'a str, &'a Page>,
    pages_url: String,
    media_url: String,
}

impl<'a> Links<'a> {
    /// `tree` has the pages that the reader may see, in their order. The ID of a page is appended to `pages_url`, and
    /// the hash of a file to `media_url`.
    pub fn new(page: &'a Page, tree: &[&'a Page], pages_url: String, media_url: String) -> Self {
        let by = |name: fn(&Page) -> &str| {
            (tree.iter())
                .map(move |other| ((other.parent.as_str(), name(other).to_lowercase()), *other))
        };
        Self {
            page,
            children: by(|other| other.title(""))
                .chain(by(|other| &other.file_name))
                .collect(),
            parents: tree
                .iter()
                .map(|other| (other.id.as_str(), other.parent.as_str()))
                .collect(),
            firsts: (tree.iter().rev())
                .filter(|other| other.kind != PageType::Folder)
                .map(|other| (other.parent.as_str(), *other))
                .collect(),
            pages_url,
            media_url,
        }
    }

    /// Returns the URL of a link's target, if that is an attachment or a page.
    pub(crate) fn resolve(&self, link: &str) -> Option<String> {
        if let Some(rest) = link.strip_prefix(GRAVITEE) {
            let (_, path) = rest.split('#').next()?.split_once('/')?;
            return Some(self.url(self.find("", &relative_path(path)?)?));
        }
        let path = relative_path(link)?;
        if let Some(file) = self
            .page
            .attached_media
            .iter()
            .find(|file| file.name == path)
        {
            return Some(format!("{}{}", self.media_url, file.hash));
        }
        let page = self.find(&self.page.parent, &path)?;
        let prefix = if page.kind == PageType::Markdown {
            ID_PREFIX
        } else {
            ""
        };
        Some(match link.split_once('#') {
            Some((_, fragment)) => format!("{}#{prefix}{fragment}", self.url(page)),
            None => self.url(page),
        })
    }

    fn find(&self, mut folder: &'a str, path: &str) -> Option<&'a Page> {
        let mut found = None;
        for segment in path
            .split('/')
            .filter(|segment| !["", "."].contains(segment))
        {
            if segment == ".." {
                (folder, found) = (self.parents.get(folder)?, None);
            } else {
                let page = *self.children.get(&(folder, segment.to_lowercase()))?;
                (folder, found) = (&page.id, Some(page));
            }
        }
        let page = found.filter(|page| page.kind != PageType::Folder);
        page.or_else(|| self.firsts.get(folder).copied())
    }

    fn url(&self, page: &Page) -> String {
        format!("{}{}", self.pages_url, path_segment(&page.id))
    }
}

/// Encodes an ID for the path of a URL.
#[must_use]
pub fn path_segment(id: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-');
    utf8_percent_encode(id, RESERVED).to_string()
}

/// Returns the decoded path of a relative link, without `./`, query and fragment; `None` for any other link.
#[must_use]
pub fn relative_path(link: &str) -> Option<String> {
    let path = link.split(['#', '?']).next()?.trim_start_matches("./");
    let is_relative =
        !path.is_empty() && !path.starts_with('/') && !path.split('/').next()?.contains(':');
    is_relative.then(|| percent_decode_str(path).decode_utf8_lossy().into_owned())
}
