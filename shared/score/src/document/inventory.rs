//! A document with the files that it refers to, and the way back from a resolved path to the text.

use std::collections::VecDeque;

use ahash::{AHashMap, AHashSet};
use percent_encoding::percent_decode_str;

use super::{Document, resolve};
use crate::{
    Files, Finding, files,
    format::Formats,
    pointer,
    value::{Segment, Value},
};

const FILES_MAX: usize = 10_000;

/// A value, as the number of its document and its path there.
type Place = (usize, Vec<String>);

#[derive(Debug)]
pub(crate) struct Inventory {
    /// The first one is linted.
    pub(crate) documents: Vec<Document>,
    pub(crate) resolved: Value,
    pub(crate) formats: Formats,
    pub(crate) invalid_references: Vec<Finding>,
    /// The targets of the references that were replaced, by the address of the reference.
    replaced: AHashMap<usize, Place>,
    /// The paths in the first document that a reference outside them names.
    referenced: AHashSet<Vec<String>>,
}

/// Where a value of a finding is written.
pub(crate) struct Location<'a> {
    pub(crate) document: &'a Document,
    pub(crate) path: Vec<String>,
    pub(crate) value: &'a Value,
    /// The rest of the requested path, which does not exist.
    pub(crate) missing: &'a [String],
}

/// Finds references, and reads the files that they name.
struct Crawler<'a> {
    files: &'a dyn Files,
    inventory: Inventory,
    numbers: AHashMap<String, Result<usize, String>>,
    targets: resolve::Targets,
    /// The parts of other files that are used.
    pending: VecDeque<(Place, Value)>,
    visited: AHashSet<usize>,
    reported: AHashSet<String>,
}

impl Inventory {
    pub(crate) fn new(document: Document, files: &dyn Files) -> Self {
        let root = document.root.clone();
        let mut crawler = Crawler {
            files,
            numbers: [(document.name.clone(), Ok(0))].into(),
            inventory: Self {
                documents: vec![document],
                resolved: Value::Null,
                formats: Formats::default(),
                invalid_references: Vec::new(),
                replaced: AHashMap::new(),
                referenced: AHashSet::new(),
            },
            targets: AHashMap::new(),
            pending: [((0, Vec::new()), root.clone())].into(),
            visited: AHashSet::new(),
            reported: AHashSet::new(),
        };
        while let Some(((number, path), value)) = crawler.pending.pop_front() {
            crawler.crawl(
                number,
                &value,
                &mut path.iter().map(|key| Segment::Key(key)).collect(),
            );
        }
        let (resolution, mut inventory) =
            (resolve::resolve(&root, &crawler.targets), crawler.inventory);
        if resolution.is_too_deep {
            let message = format!(
                "references are nested more than {} levels deep",
                resolve::HEIGHT_MAX
            );
            inventory.invalid_references.push(Finding::error(
                "invalid-ref",
                &inventory.main().name,
                message,
            ));
        }
        inventory
            .replaced
            .retain(|address, _| resolution.replaced.contains(address));
        Self {
            formats: Formats::detect(&resolution.root),
            resolved: resolution.root,
            ..inventory
        }
    }

    pub(crate) fn main(&self) -> &Document {
        &self.documents[0]
    }

    pub(crate) fn bytes(&self) -> usize {
        self.documents.iter().map(Document::bytes).sum()
    }

    pub(crate) fn is_referenced(&self, path: &[String]) -> bool {
        self.referenced.contains(path)
    }

    /// Finds the value at `path`, or its closest ancestor. With `is_resolved`, references are followed.
    pub(crate) fn locate<'a>(&'a self, path: &'a [String], is_resolved: bool) -> Location<'a> {
        let document = self.main();
        let mut found = Location {
            document,
            path: Vec::new(),
            value: &document.root,
            missing: path,
        };
        let follows = is_resolved && self.leaves_main_text(path);
        loop {
            // Behind a reference, Spectral reports a `$ref` that remains at its object.
            let key = found
                .missing
                .first()
                .filter(|key| !follows || *key != "$ref");
            let next = key.and_then(|key| found.value.get(key));
            let target = found
                .value
                .address()
                .and_then(|address| self.replaced.get(&address));
            if let Some((number, path)) = target.filter(|_| follows) {
                let document = &self.documents[*number];
                let Some(value) = document.root.at(path) else {
                    return found;
                };
                found = Location {
                    document,
                    path: path.clone(),
                    value,
                    ..found
                };
            } else if let (Some(value), Some((key, rest))) = (next, found.missing.split_first()) {
                found.path.push(key.clone());
                (found.value, found.missing) = (value, rest);
            } else {
                return found;
            }
        }
    }

    /// Returns whether a path passes through a reference, or ends at one that has no siblings. As in Spectral, only then
    /// are references followed.
    fn leaves_main_text(&self, path: &[String]) -> bool {
        let (mut written, mut resolved) = (&self.main().root, &self.resolved);
        for key in path {
            match (written.get(key), resolved.get(key)) {
                (_, None) => break,
                (None, Some(_)) => return true,
                (Some(next), Some(next_resolved)) => (written, resolved) = (next, next_resolved),
            }
        }
        written.has("$ref") && written.child(1).is_none()
    }
}

impl Crawler<'_> {
    fn crawl<'v>(&mut self, number: usize, value: &'v Value, path: &mut Vec<Segment<'v>>) {
        let Some(address) = value.address() else {
            return;
        };
        if value.is_shared() && !self.visited.insert(address) {
            return;
        }
        if let Some(reference) = value.text("$ref").filter(|_| value.is_object()) {
            let path: Vec<String> = path.iter().map(ToString::to_string).collect();
            if let Err(cause) = self.follow(address, reference, number, &path) {
                self.report(format!("cannot resolve {reference}: {cause}"), number, path);
            }
            return;
        }
        for (segment, child) in value.children() {
            path.push(segment);
            self.crawl(number, child, path);
            path.pop();
        }
    }

    fn follow(
        &mut self,
        address: usize,
        reference: &str,
        from: usize,
        path: &[String],
    ) -> Result<(), String> {
        let (file, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        let number = if file.is_empty() {
            from
        } else {
            self.open(from, file)?
        };
        let target_path =
            pointer::from_fragment(fragment).ok_or("the part after # must be a JSON pointer")?;
        let target = self.inventory.documents[number]
            .root
            .at(&target_path)
            .ok_or("it does not exist")?;
        if number > 0 {
            self.pending
                .push_back(((number, target_path.clone()), target.clone()));
        } else if from > 0 || !path.starts_with(&target_path) {
            self.inventory.referenced.insert(target_path.clone());
        }
        self.targets.insert(address, target.clone());
        self.inventory
            .replaced
            .insert(address, (number, target_path));
        Ok(())
    }

    fn open(&mut self, from: usize, file: &str) -> Result<usize, String> {
        let documents = &mut self.inventory.documents;
        let name = files::join(
            &documents[from].name,
            &percent_decode_str(file).decode_utf8_lossy(),
        )?;
        let number = self.numbers.entry(name).or_insert_with_key(|name| {
            if documents.len() >= FILES_MAX {
                return Err(format!("a document may use at most {FILES_MAX} files"));
            }
            documents.push(Document::parse_referenced(name, &self.files.read(name)?));
            Ok(documents.len() - 1)
        });
        number.clone()
    }

    fn report(&mut self, message: String, number: usize, mut path: Vec<String>) {
        if self.reported.insert(message.clone()) {
            path.push("$ref".to_owned());
            let document = &self.inventory.documents[number];
            let finding = Finding {
                range: document.range(&path),
                path,
                ..Finding::error("invalid-ref", &document.name, message)
            };
            self.inventory.invalid_references.push(finding);
        }
    }
}
