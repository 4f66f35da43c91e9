//! A page as plain data. Its serialised form is the canonical document.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{PAGE, PageType};
use crate::ApiId;

/// Leaves room for a number within the limit of names.
const STEM_BYTES_MAX: usize = 480;

/// A page or a folder. An empty text is an absent one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Page {
    /// Its ID.
    #[serde(skip_serializing_if = "is_default")]
    pub id: String,
    /// Unique in the environment.
    #[serde(skip_serializing_if = "is_default")]
    pub name: String,
    /// Its API; empty for a page of the portal. A manifest may give the name, which is replaced when the page is stored.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(deserialize_with = "tidegate_id::stored_id")]
    pub api: ApiId,
    /// What it has.
    #[serde(rename = "type")]
    pub kind: PageType,
    /// See [`Page::title`].
    #[serde(skip_serializing_if = "is_default")]
    pub title: String,
    /// ID or name of its folder.
    #[serde(skip_serializing_if = "is_default")]
    pub parent: String,
    /// What relative links call it, beside its title.
    #[serde(skip_serializing_if = "is_default")]
    pub file_name: String,
    /// Sorts it within its folder.
    #[serde(skip_serializing_if = "is_default")]
    pub order: u32,
    /// Whether the portal shows it first.
    #[serde(skip_serializing_if = "is_default")]
    pub homepage: bool,
    /// Whether the portal shows it.
    pub published: bool,
    /// Whether it needs a login.
    #[serde(skip_serializing_if = "is_default")]
    pub visibility: Visibility,
    /// Which users may read it.
    #[serde(skip_serializing_if = "is_default")]
    pub access: Access,
    /// How its template is evaluated.
    #[serde(skip_serializing_if = "is_default")]
    pub template: TemplateMode,
    /// Options of the viewer, by Gravitee's names.
    #[serde(skip_serializing_if = "is_default")]
    pub configuration: BTreeMap<String, String>,
    /// Its files.
    #[serde(skip_serializing_if = "is_default")]
    pub attached_media: Vec<Attachment>,
    /// Its source.
    #[serde(skip_serializing_if = "is_default")]
    pub content: String,
    /// By language, in lower case.
    #[serde(skip_serializing_if = "is_default")]
    pub translations: BTreeMap<String, Translation>,
}

/// Whether anonymous visitors may read a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Visibility {
    /// They may, unless its access names a group or a role.
    #[default]
    Public,
    /// They may not.
    Private,
}

/// The groups and roles that may read a page, or that may not. Without any, every user may.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Access {
    /// Names, in lower case.
    #[serde(skip_serializing_if = "is_default")]
    pub groups: Vec<String>,
    /// Names of roles in the API or the environment, in upper case.
    #[serde(skip_serializing_if = "is_default")]
    pub roles: Vec<String>,
    /// Whether a match denies access instead of granting it.
    #[serde(skip_serializing_if = "is_default")]
    pub exclude: bool,
}

/// What happens to the template in a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TemplateMode {
    /// A page whose template fails is not stored.
    #[default]
    Strict,
    /// A page whose template fails is shown as it is written.
    Lenient,
    /// It is text.
    None,
}

/// A file of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attachment {
    /// What relative links in the page call it.
    pub name: String,
    /// The hash of its content.
    pub hash: String,
}

/// A page in another language. What is empty comes from the page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Translation {
    /// Its title.
    #[serde(skip_serializing_if = "is_default")]
    pub title: String,
    /// Its source.
    #[serde(skip_serializing_if = "is_default")]
    pub content: String,
}

impl Access {
    /// Returns whether it names no group and no role.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.roles.is_empty()
    }
}

impl Page {
    /// Returns its title in `language`, else its own title, else its name.
    #[must_use]
    pub fn title(&self, language: &str) -> &str {
        let translated = self.translation(language).map(|found| &found.title);
        let mut titles = translated.into_iter().chain([&self.title]);
        titles.find(|title| !title.is_empty()).unwrap_or(&self.name)
    }

    /// Returns its content in `language`, else its own.
    #[must_use]
    pub fn content(&self, language: &str) -> &str {
        let translated = self.translation(language).map(|found| &found.content);
        translated
            .filter(|content| !content.is_empty())
            .unwrap_or(&self.content)
    }

    fn translation(&self, language: &str) -> Option<&Translation> {
        self.translations.get(&language.to_ascii_lowercase())
    }

    /// Returns its content and that of its translations, each with the path of its field.
    pub fn contents(&self) -> impl Iterator<Item = (String, &str)> {
        let translated = self.translations.iter().map(|(language, translation)| {
            (
                format!("translations.{language}.content"),
                translation.content.as_str(),
            )
        });
        let translated = translated.filter(|(_, content)| !content.is_empty());
        [("content".to_owned(), self.content.as_str())]
            .into_iter()
            .chain(translated)
    }

    /// Returns its manifest.
    #[must_use]
    pub fn manifest(&self) -> Value {
        let (mut spec, mut metadata) = (json!(self), json!({}));
        for field in ["name", "id"] {
            if let Some(value) = spec
                .as_object_mut()
                .and_then(|spec| spec.shift_remove(field))
            {
                metadata[field] = value;
            }
        }
        json!({"apiVersion": "tidegate/v1", "kind": PAGE.manifest_kind(), "metadata": metadata, "spec": spec})
    }
}

/// Returns the name `PREFIX/TITLE`, shortened to fit, and numbered if `is_free` rejects it.
///
/// # Errors
/// Those of `is_free`.
pub fn free_name<E>(
    prefix: &str,
    title: &str,
    mut is_free: impl FnMut(&str) -> Result<bool, E>,
) -> Result<String, E> {
    let mut stem = format!("{prefix}/{title}").replace(char::is_control, " ");
    stem.truncate(stem.floor_char_boundary(STEM_BYTES_MAX));
    let (mut name, mut number) = (stem.clone(), 1);
    while !is_free(&name)? {
        number += 1;
        name = format!("{stem} {number}");
    }
    Ok(name)
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
