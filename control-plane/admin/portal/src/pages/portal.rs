//! The pages that a visitor of the portal sees. `api_id` is empty for the portal's own.

use std::collections::BTreeSet;

use tidegate_control_admin_core::AdminError;
use tidegate_model::{media, page::PageType};
use tidegate_proto::portal::v1 as proto;
use tidegate_state::{ApiId, Resource};

use super::{
    Visitor,
    access::Reader,
    rendering,
    stored::{self, Outline},
};

impl Visitor<'_> {
    /// Returns the tree in reading order, without content, and without folders that have no page to see.
    pub(crate) fn pages(
        self,
        api_id: &ApiId,
        language: &str,
    ) -> Result<Vec<proto::Page>, AdminError> {
        let (mut pages, mut filled) = (Vec::new(), BTreeSet::new());
        for Resource { value: outline, .. } in self.tree(api_id)?.into_iter().rev() {
            if outline.page.kind != PageType::Folder || filled.contains(&outline.page.id) {
                pages.push(message(&outline, language));
                filled.insert(outline.page.parent);
            }
        }
        pages.reverse();
        Ok(pages)
    }

    /// Renders a page. One that the visitor may not see is not found.
    pub(crate) fn page(
        self,
        api_id: &ApiId,
        page_id: &str,
        language: &str,
    ) -> Result<proto::Page, AdminError> {
        let tree = self.tree(api_id)?;
        let mut outlines = tree.iter().map(|found| &found.value);
        let outline =
            outlines.find(|found| found.page.id == page_id && found.page.kind != PageType::Folder);
        let outline = outline.ok_or_else(|| AdminError::not_found("page", page_id))?;
        let page = stored::page(self.state, self.environment, page_id)?;
        let content = rendering::render(self.state, self.environment, &page, language, &tree)?;
        let linked = media::linked_hashes(&content);
        let files = page
            .attached_media
            .iter()
            .filter(|file| !linked.contains(&file.hash));
        let attachments = files.map(|file| proto::Attachment {
            name: media::file_name(&file.name),
            url: media::path(self.environment, &file.hash),
        });
        Ok(proto::Page {
            attachments: attachments.collect(),
            configuration: page.configuration.into_iter().collect(),
            content,
            ..message(outline, language)
        })
    }

    /// Returns the API of a page whose own rules, and those of its folders, admit the visitor.
    pub(crate) fn api_of_admitted(self, page_id: &str) -> Result<Option<String>, AdminError> {
        let ancestry = stored::ancestry(self.state, self.environment, page_id)?;
        let Some(page) = ancestry.first() else {
            return Ok(None);
        };
        let reader = Reader::visitor(self.principal, self.environment, &page.api)?;
        Ok(ancestry
            .iter()
            .all(|page| reader.admits(page))
            .then(|| page.api.to_string()))
    }

    fn tree(self, api_id: &ApiId) -> Result<Vec<Resource<Outline>>, AdminError> {
        let tree = stored::tree(self.state, self.environment, api_id)?;
        if tree.is_empty() {
            return Ok(tree);
        }
        Ok(Reader::visitor(self.principal, self.environment, api_id)?.filter(tree))
    }
}

fn message(Outline { page, revision, .. }: &Outline, language: &str) -> proto::Page {
    proto::Page {
        id: page.id.clone(),
        title: page.title(language).to_owned(),
        r#type: page.kind.name().to_owned(),
        parent_id: page.parent.clone(),
        homepage: page.homepage,
        revision: *revision,
        languages: page.translations.keys().cloned().collect(),
        published: page.published,
        ..proto::Page::default()
    }
}
