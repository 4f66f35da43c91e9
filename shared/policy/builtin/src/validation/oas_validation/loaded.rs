//! Cache of descriptions loaded from resources and URLs. Steps that use the same description share
//! one compiled copy.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;

use super::spec::Spec;

/// The descriptions that steps still hold.
static IN_USE: Mutex<Vec<Weak<Loaded>>> = Mutex::new(Vec::new());

/// A description and the result of compiling it.
#[derive(Debug)]
pub(super) struct Loaded {
    source: Bytes,
    pub(super) spec: Result<Arc<Spec>, String>,
}

impl Loaded {
    /// Compiles a description unless a step holds it already. Blocks while another is compiled, so that the first requests
    /// after a deployment do not each compile a copy.
    pub(super) fn of(source: Bytes) -> Arc<Self> {
        let mut in_use = IN_USE.lock();
        in_use.retain(|loaded| loaded.strong_count() > 0);
        let mut known = in_use.iter().filter_map(Weak::upgrade);
        if let Some(loaded) = known.find(|loaded| loaded.source == source) {
            return loaded;
        }
        let spec = Spec::compile(&source).map(Arc::new);
        let loaded = Arc::new(Self { source, spec });
        in_use.push(Arc::downgrade(&loaded));
        loaded
    }
}

/// The description that a step loaded last.
#[derive(Debug)]
pub(super) struct LastLoaded {
    /// The step's own buffer: an equal one of another API may have been compiled.
    pub(super) source: Bytes,
    pub(super) loaded: Arc<Loaded>,
}

impl LastLoaded {
    /// Whether `source` is the same description. An inline resource returns the same buffer for every request, which spares
    /// comparing megabytes.
    pub(super) fn matches(&self, source: &Bytes) -> bool {
        std::ptr::eq(&*self.source, &**source) || self.source == *source
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_is_compiled_once_and_freed_with_its_last_step() {
        let source = || Bytes::from("{openapi: 3.1.0, x-test: shared}".to_owned());
        let (one, other) = (Loaded::of(source()), Loaded::of(source()));
        assert!(Arc::ptr_eq(&one, &other));
        let spec = Arc::downgrade(one.spec.as_ref().unwrap());
        // Another test may be comparing it with its own description.
        let _no_lookup = IN_USE.lock();
        drop((one, other));
        assert_eq!(spec.strong_count(), 0);
    }
}
