//! The deployed dictionaries of an environment, and the deployed definitions that read them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde_json::{Map, Value};
use tidegate_check::{DictionaryPath, DictionaryRead, dictionary_reads};
use tidegate_control_admin_core::{AdminError, PendingWrite};
use tidegate_control_rights::Target;
use tidegate_model::{
    access::{Action, Permission},
    lenient::Lenient as _,
    lenient_structs,
    outline::DeployedObject,
};
use tidegate_state::{
    ApiId, AssetKind, Collection as _, EnvironmentId, RolloutSubject, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
    query,
};

use super::stored::{newest_object, object, running_hashes};

/// The names by which expressions read one dictionary.
pub(super) struct Names {
    pub(super) key: String,
    /// Each has the hash of its value. `None` until the entries of a dynamic dictionary are fetched.
    pub(super) entries: Option<BTreeMap<String, blake3::Hash>>,
}

lenient_structs! {
    struct DictionaryFields<'a> {
        key: &'a str = "key",
        entries: Option<&'a Map<String, Value>> = "entries",
    }
}

impl Names {
    pub(super) fn of_object(object: &Value, is_dynamic: bool) -> Self {
        let DictionaryFields { key, entries } = DictionaryFields::of(object);
        let entries = entries.filter(|entries| !(is_dynamic && entries.is_empty()));
        Self {
            key: key.to_owned(),
            entries: entries.map(|entries| {
                entries
                    .iter()
                    .map(|(name, value)| Self::entry(name, value.as_str().unwrap_or_default()))
                    .collect()
            }),
        }
    }

    pub(super) fn entry(name: &str, value: &str) -> (String, blake3::Hash) {
        (name.to_owned(), blake3::hash(value.as_bytes()))
    }
}

/// The dictionaries by their IDs.
#[derive(Clone, Default)]
pub(crate) struct Dictionaries(pub(super) BTreeMap<String, Arc<Names>>);

impl Dictionaries {
    pub(super) fn set(&mut self, id: &str, names: Option<Names>) {
        self.0.remove(id);
        self.0
            .extend(names.map(|names| (id.to_owned(), Arc::new(names))));
    }

    /// Returns whether `read` names the dictionary with this ID.
    pub(super) fn is_read(&self, id: &str, read: &DictionaryRead) -> bool {
        self.0
            .get(id)
            .is_some_and(|names| names.key == read.dictionary)
    }

    /// Returns whether the dictionary with this ID serves `read` now, and none does `after` a change.
    pub(crate) fn loses(&self, id: &str, read: &DictionaryRead, after: &Self) -> bool {
        self.is_read(id, read) && after.lack(read) && !self.lack(read)
    }

    /// Returns the entries in which the dictionary with this ID differs `after` a change, as far as they are fetched.
    pub(crate) fn changed_entries(&self, id: &str, after: &Self) -> Vec<DictionaryRead> {
        let mut sides = [BTreeSet::new(), BTreeSet::new()];
        for (side, names) in sides.iter_mut().zip([self.0.get(id), after.0.get(id)]) {
            let Some(names) = names else { continue };
            let Some(entries) = &names.entries else {
                return Vec::new();
            };
            for (name, value) in entries {
                side.insert((&names.key, name, value.as_bytes()));
            }
        }
        let [old, new] = sides;
        let changed = old
            .symmetric_difference(&new)
            .map(|&(key, name, _)| DictionaryRead {
                dictionary: key.clone(),
                entry: Some(name.clone()),
            });
        Vec::from_iter(changed.collect::<BTreeSet<_>>())
    }

    /// The entries of a missing dictionary do not count, because the dictionary does, unless the reader tests for it.
    pub(crate) fn lack(&self, read: &DictionaryRead) -> bool {
        let found = self.0.values().find(|names| names.key == read.dictionary);
        match &read.entry {
            None => found.is_none(),
            Some(entry) => found
                .and_then(|names| names.entries.as_ref())
                .is_some_and(|entries| !entries.contains_key(entry)),
        }
    }
}

impl DerivedIndex for Dictionaries {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        Source::deployed(AssetKind::Dictionary, environment).into()
    }

    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<(), AdminError> {
        let kind = AssetKind::Dictionary;
        let is_dynamic = kind
            .get(state, environment, id)?
            .is_some_and(|record| record.value.has_dynamic_values);
        let object = newest_object(state, environment, &RolloutSubject::new(kind, id))?;
        self.set(
            id,
            object.map(|object| Names::of_object(&object, is_dynamic)),
        );
        Ok(())
    }
}

/// The kinds that have expressions. As in [`RolloutSubject::new`], the first stands for APIs.
const READERS: [AssetKind; 3] = [
    AssetKind::Unspecified,
    AssetKind::SharedPolicyGroup,
    AssetKind::Organization,
];

/// The IDs of deployed definitions, by what they read and by their kind.
#[derive(Clone, Default)]
pub(super) struct Readers {
    /// What must exist.
    pub(super) required: InvertedIndex<(DictionaryRead, AssetKind)>,
    /// All whose value can matter.
    pub(super) possible: InvertedIndex<(DictionaryPath, AssetKind)>,
}

impl DerivedIndex for Readers {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        READERS
            .map(|kind| Source::deployed(kind, environment))
            .concat()
    }

    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<(), AdminError> {
        let (mut keys, mut paths) = (BTreeSet::new(), BTreeSet::new());
        for kind in READERS {
            for hash in running_hashes(state, environment, &RolloutSubject::new(kind, id))? {
                let object = object(state, &hash)?;
                paths.extend(
                    DictionaryPath::in_document(&object)
                        .into_iter()
                        .map(|path| (path, kind)),
                );
                keys.extend(
                    dictionary_reads(DeployedObject::of(&object).definition)
                        .into_keys()
                        .map(|read| (read, kind)),
                );
            }
        }
        self.required.set(id, keys);
        self.possible.set(id, paths);
        Ok(())
    }
}

/// Names one of the [`Readers`] for a message.
fn reader_name(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    id: &str,
) -> Result<String, AdminError> {
    let (noun, name) = match kind {
        AssetKind::Organization => return Ok("the organisation".to_owned()),
        AssetKind::SharedPolicyGroup => (
            "shared policy group",
            kind.get(state, environment, id)?
                .map(|stored| stored.value.name),
        ),
        _ => (
            "API",
            query::api(state, environment, &ApiId::unchecked(id))?.map(|stored| stored.value.name),
        ),
    };
    Ok(format!("the {noun} {:?}", name.unwrap_or_default()))
}

/// Names an API for a message, unless the caller may not read it.
pub fn visible_name(
    write: &PendingWrite<'_>,
    environment: &EnvironmentId,
    api: &ApiId,
) -> Result<String, AdminError> {
    let (principal, target) = (write.principal, Target::api(environment, api));
    if principal.may(&target, Permission::GatewayDefinition, Action::Read)? {
        reader_name(write.state, environment, AssetKind::Unspecified, api)
    } else {
        Ok("another team's API".to_owned())
    }
}

/// Describes each read of a dictionary or an entry that the environment lacks.
pub fn missing_dictionaries(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<String>, AdminError> {
    let (dictionaries, mut found) = (Dictionaries::of(state, environment)?, Vec::new());
    for ((read, kind), ids) in Readers::of(state, environment)?.required.by_key() {
        if dictionaries.lack(read) {
            for id in ids {
                let reader = reader_name(state, environment, *kind, id)?;
                found.push(format!("{read} for {reader} in {environment}"));
            }
        }
    }
    Ok(found)
}
