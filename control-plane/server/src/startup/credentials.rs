//! Loads the identity, keys and certificates of this node.

use std::sync::Arc;

use anyhow::Context as _;
use tidegate_control_auth::{
    keys::{ClusterFile, ClusterFileError, KeyHolder, SealedKeys},
    tls::{AuthorityFiles, Place, Tls},
};
use tidegate_state::{StateReader, query};

use crate::{bootstrap, config::Config, ports::Addresses};

/// What makes this node believable, and others to it.
pub(crate) struct Trust {
    pub(crate) cluster: Arc<ClusterFile>,
    pub(super) keys: Arc<dyn KeyHolder>,
    pub(crate) tls: Tls,
}

impl Trust {
    /// Checks that the private keys in a state are sealed under the cluster key of this node.
    pub(crate) fn check(&self, state: &dyn StateReader) -> anyhow::Result<()> {
        let authorities = query::authorities(state)?;
        let newest = authorities.last().context("the state has no authority")?;
        let opened = self.keys.authority(&newest.key);
        opened.context("the cluster key does not fit the data (--cluster-key)")?;
        Ok(())
    }
}

/// The name of the cluster, made up for a lone node without one.
pub(crate) fn cluster_id(config: &Config) -> anyhow::Result<String> {
    match &config.placement.cluster_id {
        Some(id) => Ok(id.clone()),
        None => Ok(bootstrap::cluster_id(&config.data_dir)?),
    }
}

/// What makes this node believable, from its files.
pub(crate) async fn trust(
    config: &Config,
    cluster_id: &str,
    addresses: &Addresses,
) -> anyhow::Result<Trust> {
    let cluster = Arc::new(cluster_file(config, cluster_id).await?);
    let keys: Arc<dyn KeyHolder> = Arc::new(SealedKeys::new(&*cluster.key)?);
    let place = place(config, cluster_id, addresses)?;
    let files = AuthorityFiles {
        cluster_key: config.keys.cluster_key.clone(),
        ca: config.certificates.ca_file.clone(),
    };
    let tls = Tls::new(Arc::clone(&keys), place, Arc::clone(&cluster), files)?;
    Ok(Trust { cluster, keys, tls })
}

/// The secrets of the cluster: those of this node, or new ones for a new cluster.
async fn cluster_file(config: &Config, cluster_id: &str) -> anyhow::Result<ClusterFile> {
    let (path, placement) = (&config.keys.cluster_key, &config.placement);
    if let Some(file) = ClusterFile::read(path)? {
        return Ok(file);
    }
    if config.data_dir.join("state").exists() {
        // Another key would open nothing of what this node keeps.
        return Err(ClusterFileError::MissingForData(path.display().to_string()).into());
    }
    if placement.bootstrap {
        let made = bootstrap::cluster_file(cluster_id)?;
        made.write(path)?;
        return Ok(made);
    }
    if placement.peers.is_empty() {
        return Err(bootstrap::BootstrapError::NoCluster.into());
    }
    Ok(ClusterFile::wait_for(path).await?)
}

/// What the certificates of this node say.
fn place(config: &Config, cluster_id: &str, addresses: &Addresses) -> anyhow::Result<Place> {
    let certificates = &config.certificates;
    let mut hosts = certificates.hosts.clone();
    let own = config.placement.node_id;
    let own = config.placement.peers.iter().find(|peer| peer.id == own);
    let advertised = own.map(|peer| &peer.host);
    let advertised = advertised.or(config.placement.advertise.as_ref());
    hosts.extend(advertised.map(|host| host.trim_matches(['[', ']']).to_owned()));
    Ok(Place {
        cluster: cluster_id.to_owned(),
        node_id: config.placement.node_id,
        hosts: Place::hosts(&hosts, &[addresses.grpc, addresses.raft, addresses.rest]),
        life: certificates.life.try_into()?,
    })
}
