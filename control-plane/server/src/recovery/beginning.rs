//! The epoch that a recovered cluster begins, and the offline keys that vouch for it.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use tidegate_control_auth::private_file;
use tidegate_view::{FileSigner, Keyset, SignedKeyset, Signer};

use crate::config::Config;

/// Settings of both ways to recover.
#[derive(Debug, clap::Args)]
pub(crate) struct BeginningArguments {
    /// File of a root key; several times if the cluster needs several. `root.key` of the data directory when left out.
    #[arg(long, value_name = "FILE")]
    pub root_key: Vec<PathBuf>,
    /// Epoch to begin, above all that edges have seen. Needed only if they saw one that the data that is left does not know.
    #[arg(long, value_name = "NUMBER")]
    pub epoch: Option<u64>,
}

impl BeginningArguments {
    pub(super) fn load(&self, config: &Config) -> anyhow::Result<Beginning> {
        let own = [config.keys.root_key.clone()];
        let files = if self.root_key.is_empty() {
            &own[..]
        } else {
            &self.root_key
        };
        let load = |path: &PathBuf| {
            let key = private_file::read(path)?.with_context(|| {
                format!(
                    "{} does not exist: a new epoch needs the root key that was taken offline after bootstrap (--root-key)",
                    path.display()
                )
            })?;
            FileSigner::from_pkcs8(&key).with_context(|| format!("{} is no key", path.display()))
        };
        Ok(Beginning {
            epoch: self.epoch,
            roots: files.iter().map(load).collect::<anyhow::Result<_>>()?,
        })
    }
}

/// What a new epoch begins with.
pub(super) struct Beginning {
    /// The next one if `None`.
    epoch: Option<u64>,
    roots: Vec<FileSigner>,
}

impl Beginning {
    /// The keyset after the newest one, in the new epoch, also as the roots have signed it.
    pub(super) fn keyset_after(&self, newest: &Bytes) -> anyhow::Result<(Keyset, Bytes)> {
        let newest = Keyset::decode(&SignedKeyset::decode(newest)?.keyset)?;
        let is_known = |root: &&FileSigner| {
            let id = root.key_id();
            newest.roots.iter().any(|known| known.id == id)
        };
        let known = self.roots.iter().filter(is_known).count();
        ensure!(
            known >= usize::try_from(newest.root_threshold)?,
            "a new epoch needs {} of the cluster's root keys, {known} of them were given (--root-key)",
            newest.root_threshold
        );
        let next = newest.epoch + 1;
        let epoch = self.epoch.unwrap_or(next);
        ensure!(
            epoch >= next,
            "epoch {epoch} is over or runs already: expected --epoch {next} or higher"
        );
        let keyset = Keyset {
            version: newest.version + 1,
            epoch,
            ..newest
        };
        let roots: Vec<&dyn Signer> = self.roots.iter().map(|root| root as &dyn Signer).collect();
        let signed = SignedKeyset::sign(&keyset, &roots)?.encode();
        Ok((keyset, signed.into()))
    }
}

#[cfg(test)]
mod tests {
    use tidegate_view::PublicKey;

    use super::*;

    #[test]
    fn an_epoch_begins_above_those_before_and_only_by_the_roots() {
        let signer = || FileSigner::from_pkcs8(&FileSigner::generate().unwrap()).unwrap();
        let root = signer();
        let newest = Keyset {
            version: 3,
            epoch: 2,
            trust_domain: "c".to_owned(),
            roots: vec![PublicKey {
                id: root.key_id().to_owned(),
                public_key: root.public_key(),
            }],
            root_threshold: 1,
            online_keys: Vec::new(),
            revoked: Vec::new(),
        };
        let newest: Bytes = SignedKeyset::sign(&newest, &[&root])
            .unwrap()
            .encode()
            .into();
        let roots = vec![root];
        let mut beginning = Beginning { epoch: None, roots };
        for (asked, expected) in [(None, Some(3)), (Some(2), None), (Some(7), Some(7))] {
            beginning.epoch = asked;
            let begun = beginning.keyset_after(&newest).ok();
            let begun = begun.map(|(keyset, _)| (keyset.version, keyset.epoch));
            assert_eq!(begun, expected.map(|epoch| (4, epoch)), "{asked:?}");
        }
        beginning.roots = vec![signer()];
        assert!(beginning.keyset_after(&newest).is_err());
    }
}
