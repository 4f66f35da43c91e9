//! From untrusted objects to a view that may run.

use bytes::Bytes;

use crate::{
    DiffWalk, Hash, VerifiedManifest, VerifyError, ViewTree, check_object_key,
    walk::VIEW_OBJECTS_MAX,
};

/// Largest object, in bytes: a definition of 4 MiB with room for its canonical form.
pub const OBJECT_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Maximum bytes of a view.
pub const VIEW_BYTES_MAX: u64 = 16 * 1024 * 1024 * 1024;

/// A view under construction. Nothing in it is trusted, and no object can be read from it.
#[derive(Clone, Debug)]
pub struct StagedView {
    tree: ViewTree,
}

impl StagedView {
    /// Starts from nothing.
    pub fn empty() -> StagedView {
        StagedView {
            tree: ViewTree::new(),
        }
    }

    /// Puts (`Some`) or removes (`None`) one object. The bytes are copied, so that a message buffer is not kept alive.
    ///
    /// # Errors
    /// `Malformed` for a key that cannot be part of a view, `TooLarge` beyond the limits of an object or a view.
    pub fn apply(
        &mut self,
        kind: &str,
        id: &str,
        object: Option<Bytes>,
    ) -> Result<(), VerifyError> {
        check_object_key(kind, id).map_err(|error| VerifyError::Malformed(error.to_string()))?;
        let Some(object) = object else {
            // A missing object was already removed; the root hash verifies the result.
            self.tree.remove(kind, id);
            return Ok(());
        };
        if object.len() > OBJECT_BYTES_MAX {
            return Err(VerifyError::TooLarge { what: "object" });
        }
        self.tree
            .insert_object(kind, id, Bytes::copy_from_slice(&object));
        if self.tree.len() > VIEW_OBJECTS_MAX || self.tree.bytes() > VIEW_BYTES_MAX {
            return Err(VerifyError::TooLarge { what: "view" });
        }
        Ok(())
    }

    /// Starts a walk from what is staged so far towards the root of a verified manifest.
    pub fn walk_to(&self, target_root: Hash) -> DiffWalk {
        DiffWalk::new(self.tree.clone(), target_root)
    }

    /// Returns the number of objects so far.
    pub fn object_count(&self) -> u64 {
        self.tree.len()
    }

    /// Compares the staged tree with the signed root. This is the only way to a [`VerifiedView`].
    ///
    /// # Errors
    /// `Diverged` when root, number of objects or number of bytes is not the signed one.
    pub fn finish(self, manifest: VerifiedManifest) -> Result<VerifiedView, VerifyError> {
        let found = (self.tree.root(), self.tree.len(), self.tree.bytes());
        if found != (manifest.root, manifest.objects, manifest.bytes) {
            let (expected, found) = (manifest.root, found.0);
            return Err(VerifyError::Diverged { expected, found });
        }
        Ok(VerifiedView {
            tree: self.tree,
            manifest,
        })
    }
}

impl From<&VerifiedView> for StagedView {
    /// Starts from a view that runs; unchanged parts are shared with it.
    fn from(base: &VerifiedView) -> StagedView {
        StagedView {
            tree: base.tree.clone(),
        }
    }
}

/// Objects that together have a signed root: the only thing an edge may compile.
#[derive(Clone, Debug)]
pub struct VerifiedView {
    tree: ViewTree,
    manifest: VerifiedManifest,
}

impl VerifiedView {
    /// Returns the manifest that the view was verified against.
    pub fn manifest(&self) -> &VerifiedManifest {
        &self.manifest
    }

    /// Returns the tree, for comparing with other versions.
    pub fn tree(&self) -> &ViewTree {
        &self.tree
    }

    /// Returns the root hash.
    pub fn root(&self) -> Hash {
        self.manifest.root
    }

    /// Returns the bytes of one object.
    pub fn get(&self, kind: &str, id: &str) -> Option<&Bytes> {
        self.tree.object(kind, id)
    }

    /// Replaces an object by this view's object of kind `source` with the same ID, if there is one.
    ///
    /// All content remains verified, but the tree no longer has the signed root: the result may be
    /// compiled, but not stored or relayed.
    pub fn substitute(&mut self, kind: &str, id: &str, source: &str) {
        self.tree.copy_object(kind, id, source);
    }

    /// Visits all objects as kind, ID and bytes, in the order of their paths.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str, &Bytes)> + '_ {
        self.tree.objects()
    }
}
