//! The decoded objects of the newest view, and what runs in place of rejected ones.

use std::{collections::BTreeMap, fmt, mem, sync::Arc};

use tidegate_model::{ApiId, ConfigSnapshot, ObjectKind, SubscriptionObject};
use tidegate_sync::edge::{AlarmCode, PreparedObjectRefusal};
use tidegate_view::{Leaf, TreeChange, VerifiedView, ViewTree, diff};

use super::{
    decoded::{Api, Decoded, Object},
    fallback::Fallbacks,
};
use crate::{
    cache::{Withheld, Withholding},
    node_state::ApiFacts,
};

/// Code of an API that is used as far as others have not taken its paths or names.
pub(super) const CONFLICT: &str = "path-conflict";

pub(super) type Key = (ObjectKind, Box<str>);

/// The objects that are used of a view.
#[derive(Default)]
pub(crate) struct Objects {
    pub(super) decoded: BTreeMap<Key, Decoded>,
    /// The view, if it is used without exception.
    tree: Option<ViewTree>,
    /// What the objects that changed last were before.
    replaced: BTreeMap<Key, Decoded>,
    /// Objects whose newest version is of no use, and what runs in its place, if anything does.
    pub(super) spares: BTreeMap<Key, Option<Decoded>>,
}

impl fmt::Debug for Objects {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Objects")
            .field("decoded", &self.decoded.len())
            .finish_non_exhaustive()
    }
}

impl Objects {
    /// Follows to `view`, and says what of it cannot be used. The last good version of such an object stays.
    pub(crate) fn follow(
        &mut self,
        view: &VerifiedView,
        withholding: &Withholding,
    ) -> Vec<PreparedObjectRefusal> {
        let is_complete = withholding.whole.is_none() && withholding.objects.is_empty();
        let refusals = match self.tree.take().filter(|_| is_complete) {
            Some(before) => self.change(diff(&before, view.tree()), view),
            None => self.read(view, withholding),
        };
        if is_complete && refusals.is_empty() {
            self.tree = Some(view.tree().clone());
        }
        refusals
    }

    /// Notes what of the view is refused, once all of it was compiled. What the object was before goes on running.
    pub(crate) fn settle(&mut self, refusals: &[PreparedObjectRefusal]) {
        let mut before = mem::take(&mut self.spares);
        let mut replaced = mem::take(&mut self.replaced);
        for refusal in refusals {
            let Ok(kind) = refusal.kind.parse::<ObjectKind>() else {
                continue;
            };
            let key: Key = (kind, refusal.id.as_str().into());
            // What is withheld has a replacement already. A subscription that was closed must stay closed.
            let is_spared = ![AlarmCode::CrashLoop.as_str(), CONFLICT].contains(&&*refusal.code)
                && kind != ObjectKind::Subscription;
            if is_spared && !self.spares.contains_key(&key) {
                // One that was refused before has replaced nothing that ran.
                let known = before.remove(&key);
                let spare = known.unwrap_or_else(|| replaced.remove(&key));
                self.spares.insert(key, spare);
            }
        }
    }

    /// What runs in the place of objects of `view`. The next process could not know.
    pub(crate) fn spares(&self, view: &VerifiedView) -> Vec<Withheld> {
        let spares = self.spares.iter().filter_map(|((kind, id), spare)| {
            let leaf = view.tree().get(kind.as_str(), id)?;
            Some(Withheld {
                kind: kind.to_string(),
                id: id.to_string(),
                object_hash: leaf.object_hash.to_vec(),
                proven: Some(spare.as_ref()?.object.to_bytes()?),
            })
        });
        spares.collect()
    }

    /// The objects, with `fallbacks` in place of those they stand for.
    fn with<'a>(&'a self, fallbacks: &'a Fallbacks) -> impl Iterator<Item = &'a Decoded> {
        let own = self.decoded.iter();
        let own = own.filter(|(key, _)| !fallbacks.0.contains_key(*key));
        own.chain(&fallbacks.0).map(|(_, decoded)| decoded)
    }

    /// Adds the objects to a configuration.
    pub(crate) fn add_to(&self, snapshot: &mut ConfigSnapshot, fallbacks: &Fallbacks) {
        let shared = &mut snapshot.shared;
        for decoded in self.with(fallbacks) {
            match &decoded.object {
                Object::Api(api) => snapshot.apis.push(Arc::clone(&api.object)),
                Object::Subscription(object) => snapshot.subscriptions.push(Arc::clone(object)),
                Object::SharedPolicyGroup(object) => shared.groups.push(Arc::clone(object)),
                Object::Dictionary(object) => shared.dictionaries.push(Arc::clone(object)),
                Object::Organization(object) => shared.organization = Some(Arc::clone(object)),
                Object::Properties(object) => shared.properties.push(Arc::clone(object)),
            }
        }
    }

    /// What people are told of the APIs.
    pub(crate) fn api_facts(&self) -> Vec<Arc<ApiFacts>> {
        self.apis().map(|api| Arc::clone(&api.facts)).collect()
    }

    /// The subscriptions to an API.
    pub(crate) fn subscriptions_of(&self, api: &ApiId) -> Vec<Arc<SubscriptionObject>> {
        let objects = self.decoded.values().map(|decoded| &decoded.object);
        let subscriptions = objects.filter_map(|object| match object {
            Object::Subscription(object) if object.api == *api => Some(Arc::clone(object)),
            _ => None,
        });
        subscriptions.collect()
    }

    fn apis(&self) -> impl Iterator<Item = &Api> {
        let first: Key = (ObjectKind::Api, Box::default());
        let from_first = self.decoded.range(first..);
        from_first.map_while(|(_, decoded)| match &decoded.object {
            Object::Api(api) => Some(api),
            _ => None,
        })
    }

    /// Decodes what changed.
    fn change(
        &mut self,
        changes: Vec<TreeChange>,
        view: &VerifiedView,
    ) -> Vec<PreparedObjectRefusal> {
        let mut refusals = Vec::new();
        for change in changes {
            match change {
                TreeChange::Put(leaf) => {
                    if let Ok(kind) = leaf.kind.parse::<ObjectKind>() {
                        let key = (kind, leaf.id.clone());
                        let known = self.decoded.remove(&key);
                        refusals.extend(self.put(key, known, &leaf, view));
                    }
                }
                TreeChange::Remove { kind, id } => {
                    if let Ok(kind) = kind.parse::<ObjectKind>() {
                        self.decoded.remove(&(kind, id));
                    }
                }
            }
        }
        refusals
    }

    /// Looks at every object of a view.
    fn read(
        &mut self,
        view: &VerifiedView,
        withholding: &Withholding,
    ) -> Vec<PreparedObjectRefusal> {
        let mut before = mem::take(&mut self.decoded);
        let mut refusals = Vec::new();
        let is_whole = withholding.whole == Some(view.root());
        for leaf in view.tree().leaves() {
            let Ok(kind) = leaf.kind.parse::<ObjectKind>() else {
                // A kind of a newer control plane; `min_edge_level` says when an edge must know it.
                continue;
            };
            let key = (kind, leaf.id.clone());
            let known = before.remove(&key);
            let withheld = withholding.objects.iter().find(|one| one.is(&leaf));
            if is_whole || withheld.is_some() {
                refusals.push(crash_loop(&leaf));
                let proven = || Decoded::proven(kind, withheld?.proven.as_deref()?);
                let kept = known.filter(|_| !is_whole).or_else(proven);
                self.decoded.extend(kept.map(|kept| (key, kept)));
            } else {
                refusals.extend(self.put(key, known, &leaf, view));
            }
        }
        refusals
    }

    /// Takes over one object of a view, which `known` was before. That stays if the new version cannot be read.
    fn put(
        &mut self,
        key: Key,
        known: Option<Decoded>,
        leaf: &Leaf,
        view: &VerifiedView,
    ) -> Option<PreparedObjectRefusal> {
        if let Some(known) = &known
            && known.object_hash == leaf.object_hash
        {
            self.decoded.insert(key, known.clone());
            return None;
        }
        let bytes = view.get(&leaf.kind, &leaf.id);
        let bytes: &[u8] = bytes.map(|bytes| &**bytes).unwrap_or_default();
        match Object::parse(key.0, bytes) {
            Ok(object) => {
                let object_hash = leaf.object_hash;
                self.replaced
                    .extend(known.map(|known| (key.clone(), known)));
                self.decoded.insert(
                    key,
                    Decoded {
                        object_hash,
                        object,
                    },
                );
                None
            }
            Err(error) => {
                self.replaced
                    .extend(known.clone().map(|known| (key.clone(), known)));
                // Under its old hash, so that the refusal is found again next time.
                self.decoded.extend(known.map(|known| (key, known)));
                Some(PreparedObjectRefusal {
                    kind: leaf.kind.to_string(),
                    id: leaf.id.to_string(),
                    code: "OBJECT_UNREADABLE".to_owned(),
                    path: String::new(),
                    message: error.to_string(),
                    kept_deployment: None,
                })
            }
        }
    }
}

/// Says why an object is not used that the process died of.
fn crash_loop(leaf: &Leaf) -> PreparedObjectRefusal {
    PreparedObjectRefusal {
        kind: leaf.kind.to_string(),
        id: leaf.id.to_string(),
        code: AlarmCode::CrashLoop.as_str().to_owned(),
        path: String::new(),
        message: "the edge ended again and again soon after it got this; it runs what it had before, until this \
                  is deployed anew"
            .to_owned(),
        kept_deployment: None,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use serde_json::json;
    use tidegate_model::ApiObject;
    use tidegate_sync::limits::FEATURE_LEVEL;
    use tidegate_view::{
        EMPTY_ROOT, FORMAT, FileSigner, Keyset, Manifest, OnlineKey, PublicKey, SignedKeyset,
        SignedManifest, Signer as _, StagedView, TrustedKeyset, object_hash,
    };

    use super::*;

    fn api(id: &str, listener: &str) -> (String, Bytes) {
        let object = json!({
            "id": id,
            "environment": "DEFAULT",
            "definition": {"name": id, "listeners": [{"type": listener}]},
            "started": true,
            "deployment_number": 1,
            "deployed_ms": 0,
        });
        (id.to_owned(), object.to_string().into())
    }

    /// A signed view of APIs.
    fn view(apis: &[(String, Bytes)]) -> VerifiedView {
        let signer = || FileSigner::from_pkcs8(&FileSigner::generate().unwrap()).unwrap();
        let (root, online) = (signer(), signer());
        let keyset = Keyset {
            version: 1,
            epoch: 1,
            trust_domain: "test".to_owned(),
            roots: vec![PublicKey {
                id: root.key_id().to_owned(),
                public_key: root.public_key(),
            }],
            root_threshold: 1,
            online_keys: vec![OnlineKey {
                id: online.key_id().to_owned(),
                public_key: online.public_key(),
                not_after_ms: 0,
            }],
            revoked: Vec::new(),
        };
        let (mut staged, mut tree) = (StagedView::empty(), ViewTree::new());
        for (id, object) in apis {
            tree.insert("api", id, object_hash(object), object.len() as u64);
            staged.apply("api", id, Some(object.clone())).unwrap();
        }
        let manifest = Manifest {
            format: FORMAT,
            trust_domain: "test".to_owned(),
            view_id: "DEFAULT/".to_owned(),
            epoch: 1,
            revision: 1,
            root: tree.root(),
            objects: tree.len(),
            bytes: tree.bytes(),
            prev_root: EMPTY_ROOT,
            min_edge_level: 1,
            issued_ms: 0,
            key_id: online.key_id().to_owned(),
        };
        let chain = [SignedKeyset::sign(&keyset, &[&root]).unwrap()];
        let trusted = TrustedKeyset::establish(&keyset.pin(), &chain).unwrap();
        let signed = SignedManifest::sign(&manifest, &online).unwrap();
        let verified = trusted.verify(&signed, "DEFAULT/", None, FEATURE_LEVEL);
        staged.finish(verified.unwrap()).unwrap()
    }

    fn apis(objects: &Objects) -> Vec<Arc<ApiObject>> {
        objects.apis().map(|api| Arc::clone(&api.object)).collect()
    }

    fn ids(apis: &[Arc<ApiObject>]) -> Vec<&str> {
        apis.iter().map(|api| api.id.as_str()).collect()
    }

    #[test]
    fn a_view_is_followed_by_what_changed() {
        let (mut objects, all) = (Objects::default(), Withholding::default());
        let first = [api("a", "http"), api("b", "http"), api("c", "kafka")];
        assert_eq!(objects.follow(&view(&first), &all), []);
        let before = apis(&objects);
        let second = [api("a", "http"), api("b", "tcp"), api("d", "http")];
        assert_eq!(objects.follow(&view(&second), &all), []);
        let after = apis(&objects);
        assert_eq!(ids(&after), ["a", "b", "d"]);
        assert!(Arc::ptr_eq(&before[0], &after[0]));
        assert_ne!(before[1], after[1]);
    }

    #[test]
    fn what_runs_in_the_place_of_refused_objects_is_known_until_they_are_taken() {
        let (mut objects, all) = (Objects::default(), Withholding::default());
        let refused = |code: &str| PreparedObjectRefusal {
            kind: "api".to_owned(),
            id: "a".to_owned(),
            code: code.to_owned(),
            path: String::new(),
            message: String::new(),
            kept_deployment: None,
        };
        let mut step = |listener: &str, refusals: &[PreparedObjectRefusal]| {
            let view = view(&[api("a", listener)]);
            assert_eq!(objects.follow(&view, &all), []);
            objects.settle(refusals);
            let spares = objects.spares(&view).into_iter();
            let spares = spares.map(|spare| {
                let object = Object::parse(ObjectKind::Api, &spare.proven.unwrap());
                let Object::Api(api) = object.unwrap() else {
                    panic!("it is an API");
                };
                api.object.definition.parse()["listeners"][0]["type"].clone()
            });
            spares.collect::<Vec<_>>()
        };
        assert!(step("http", &[]).is_empty());
        let (conflict, invalid) = (refused("path-conflict"), refused("invalid-definition"));
        let refused = [invalid.clone(), invalid, conflict.clone()];
        assert_eq!(step("tcp", &refused), ["http"]);
        // Nothing that was refused has ever run.
        assert_eq!(step("kafka", &refused), ["http"]);
        // An API without one of its paths runs.
        assert!(step("tcp", &[conflict]).is_empty());
        assert_eq!(step("kafka", &refused), ["tcp"]);
        assert!(step("http", &[]).is_empty());
    }

    #[test]
    fn what_cannot_be_read_is_told_every_time_and_stays_as_it_was() {
        let (mut objects, all) = (Objects::default(), Withholding::default());
        let good = view(&[api("a", "http")]);
        assert_eq!(objects.follow(&good, &all), []);
        let before = apis(&objects);
        let broken = ("a".to_owned(), Bytes::from_static(b"{"));
        let broken = view(&[broken, api("b", "http")]);
        for _ in 0..2 {
            let refusals = objects.follow(&broken, &all);
            let refused = refusals.iter().map(|refusal| refusal.id.as_str());
            assert_eq!(refused.collect::<Vec<_>>(), ["a"]);
            let now = apis(&objects);
            assert_eq!(ids(&now), ["a", "b"]);
            assert!(Arc::ptr_eq(&before[0], &now[0]));
        }
        assert_eq!(objects.follow(&good, &all), []);
        assert_eq!(ids(&apis(&objects)), ["a"]);
    }
}
