//! Collects all that a ruleset needs, so that it can be stored.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

use tidegate_score::{Files, Ruleset};

use super::files::{self, Disk};
use crate::failure::Failure;

type Texts = BTreeMap<String, String>;

/// A valid ruleset.
pub(super) struct Sources {
    pub payload: String,
    pub file_name: String,
    /// By file name. They become functions of the environment, which other rulesets can use too.
    pub functions: Texts,
    /// By the path from the ruleset's folder. If it needs more than functions, all is here, and `functions` is empty.
    pub files: Option<Texts>,
}

/// Keeps what is read, under the names that a node will ask for.
struct Recorder {
    folder: PathBuf,
    functions: Mutex<Texts>,
    others: Mutex<Texts>,
}

impl Sources {
    pub(super) fn read(named: &Path) -> Result<Self, Failure> {
        let (path, payload) = files::ruleset_source(named)?;
        let file_name = path.file_name().unwrap_or_default().display().to_string();
        let recorder = Recorder {
            folder: path.with_file_name(""),
            functions: Mutex::default(),
            others: Mutex::default(),
        };
        Ruleset::load(&file_name, &payload, &recorder)
            .map_err(|error| Failure::usage(error.to_string()))?;
        let [mut functions, mut others] = [recorder.functions, recorder.others]
            .map(|texts| texts.into_inner().unwrap_or_else(PoisonError::into_inner));
        let has_files = !others.is_empty() || tidegate_score::is_module(&file_name);
        if has_files {
            others.append(&mut functions);
        }
        let by_file_name = |(path, text): (String, String)| {
            (path.rsplit('/').next().unwrap_or_default().to_owned(), text)
        };
        Ok(Self {
            payload,
            file_name,
            functions: functions.into_iter().map(by_file_name).collect(),
            files: has_files.then_some(others),
        })
    }
}

impl Recorder {
    fn record(&self, name: &str, texts: &Mutex<Texts>) -> Result<String, String> {
        let text = Disk.read(&files::absolute(&self.folder.join(name)))?;
        texts
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(name.to_owned(), text.clone());
        Ok(text)
    }
}

impl Files for Recorder {
    fn read(&self, name: &str) -> Result<String, String> {
        self.record(name, &self.others)
    }

    fn read_function(&self, name: &str) -> Result<String, String> {
        self.record(name, &self.functions)
    }
}
