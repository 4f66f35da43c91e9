//! Converts exports to `tidegate/v2`. That happens here, because `export --all` writes most manifests itself.

use tidegate_check::edition::{ConvertedFile, Unconvertible};

use crate::{failure::Failure, output};

/// What the conversion of some files has found.
pub(super) struct Conversion {
    unconvertible: Unconvertible,
    pub(super) warnings: Vec<String>,
    rejected: Vec<String>,
}

impl Conversion {
    pub(super) const fn new(unconvertible: Unconvertible) -> Self {
        Self {
            unconvertible,
            warnings: Vec::new(),
            rejected: Vec::new(),
        }
    }

    /// Converts the `tidegate/v1` manifests of a file. Messages call it `name`.
    pub(super) fn convert(&mut self, name: &str, content: &[u8]) -> Result<ConvertedFile, Failure> {
        let file = ConvertedFile::new(content, self.unconvertible).map_err(|violation| {
            Failure::failed(format!(
                "cannot convert {name}: {violation}; export it with --format tidegate"
            ))
        })?;
        for warning in &file.warnings {
            self.warnings
                .push(output::printable(&format!("{name}: {warning}")));
        }
        for violation in &file.rejected {
            self.rejected
                .push(output::printable(&format!("{name}: {violation}")));
        }
        Ok(file)
    }

    /// Fails if a converted manifest cannot be applied as it is.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        if self.rejected.is_empty() {
            return Ok(());
        }
        Err(Failure::failed(format!(
            "the export is complete, but keeps settings that tidegate/v2 rejects; correct them before you apply it:\n  {}",
            self.rejected.join("\n  ")
        )))
    }
}
