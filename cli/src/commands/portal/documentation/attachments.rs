//! Uploads the files that the pages of a folder link to.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use aws_lc_rs::digest::{SHA256, digest};
use tidegate_model::{media::MEDIA_BYTES_MAX, page::Attachment};
use tidegate_proto::admin::v1::{
    ListMediaRequest, UploadMediaRequest, media_service_client::MediaServiceClient,
};

use super::files::Source;
use crate::{
    args::Global,
    commands::client::idempotency_key,
    connection::{self, Cluster},
    failure::Failure,
    output,
};

/// The uploads of one folder.
pub(super) struct Attachments<'a> {
    global: &'a Global,
    client: MediaServiceClient<Cluster>,
    /// Empty for the portal.
    api_id: String,
    is_dry_run: bool,
    root: PathBuf,
    pages: BTreeSet<PathBuf>,
    /// The hash of each file that has been handled; `None` if a dry run would have to upload it.
    hashes: BTreeMap<PathBuf, Option<String>>,
}

impl<'a> Attachments<'a> {
    pub(super) async fn new(
        global: &'a Global,
        api_id: &str,
        is_dry_run: bool,
        folder: &Path,
        sources: &[Source],
    ) -> Result<Self, Failure> {
        let explain = |error| Failure::failed(format!("cannot read {}: {error}", folder.display()));
        let root = folder.canonicalize().map_err(explain)?;
        let mut pages = BTreeSet::new();
        for source in sources {
            let file = root.join(&source.path);
            let extension = file.extension().unwrap_or_default().display().to_string();
            pages.extend(
                source
                    .translations
                    .keys()
                    .map(|language| file.with_extension(format!("{language}.{extension}"))),
            );
            pages.insert(file);
        }
        Ok(Self {
            global,
            client: MediaServiceClient::new(connection::connect(global).await?),
            api_id: api_id.to_owned(),
            is_dry_run,
            root,
            pages,
            hashes: BTreeMap::new(),
        })
    }

    /// Returns the attachments of a page, and uploads those that are new. Media is public, so only visible files inside
    /// the folder are taken.
    pub(super) async fn of(&mut self, source: &Source) -> Result<Vec<Attachment>, Failure> {
        let texts = source.translations.values().chain([&source.text]);
        let links: BTreeSet<_> = texts
            .flat_map(|text| tidegate_pages::references(source.kind, &text.content))
            .collect();
        let mut attachments = Vec::new();
        for name in links {
            let file = source
                .file
                .with_file_name(&name)
                .canonicalize()
                .ok()
                .filter(|file| self.is_inside(file));
            match file {
                None => output::note(&format!(
                    "{}: {name:?} is not a file in the folder",
                    source.file.display()
                )),
                Some(file) if self.pages.contains(&file) || !file.is_file() => {}
                Some(file) => {
                    attachments
                        .extend(self.hash(file).await?.map(|hash| Attachment { name, hash }));
                }
            }
        }
        Ok(attachments)
    }

    fn is_inside(&self, file: &Path) -> bool {
        let is_visible = |path: &Path| {
            path.iter()
                .all(|part| !part.as_encoded_bytes().starts_with(b"."))
        };
        file.strip_prefix(&self.root).is_ok_and(is_visible)
    }

    async fn hash(&mut self, file: PathBuf) -> Result<Option<String>, Failure> {
        if let Some(known) = self.hashes.get(&file) {
            return Ok(known.clone());
        }
        let content = tidegate_input::read_bytes(&file, MEDIA_BYTES_MAX)?;
        let hash = hex::encode(digest(&SHA256, &content));
        let request = ListMediaRequest {
            environment: self.global.environment.clone(),
            api: self.api_id.clone(),
            shared: true,
            hashes: vec![hash.clone()],
            ..ListMediaRequest::default()
        };
        let is_new = self
            .client
            .list_media(request)
            .await?
            .into_inner()
            .media
            .is_empty();
        let name = file.trim_prefix(&self.root).display().to_string();
        if is_new && self.is_dry_run {
            output::note(&format!("{name} uploaded (dry run)"));
        } else if is_new {
            let request = UploadMediaRequest {
                environment: self.global.environment.clone(),
                api: self.api_id.clone(),
                name: name.clone(),
                content: content.into(),
                idempotency_key: idempotency_key(),
            };
            let uploaded = self.client.upload_media(request).await;
            uploaded.map_err(|status| {
                Failure::from(status).map_message(|message| format!("{name}: {message}"))
            })?;
            output::note(&format!("{name} uploaded"));
        }
        let hash = (!(is_new && self.is_dry_run)).then_some(hash);
        self.hashes.insert(file, hash.clone());
        Ok(hash)
    }
}
