//! The API server of another cluster, inside the namespaces of the test cluster.

use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::Child,
};

use super::{command::sh, isolation::STATE};
use crate::Kubernetes;

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 2);
const ACCOUNT_DIRECTORY: &str = "/run/secrets/kubernetes.io/serviceaccount";

/// An API server with its own etcd, but without controllers and pods. It stops when it is dropped.
///
/// The processes that the test starts take the place of its pods. They find it at `kubernetes.default.svc`, and its CA
/// certificate where a pod does.
#[derive(Debug)]
pub struct SecondApiServer {
    /// The kubeconfig file of an administrator.
    pub kubeconfig: PathBuf,
    /// Where those processes look for the token of their service account. The test writes it.
    pub token_file: PathBuf,
    _processes: [Child; 2],
}

impl SecondApiServer {
    pub(super) fn start() -> anyhow::Result<Self> {
        let directory = Path::new(STATE).join("second-api");
        fs::create_dir(&directory)?;
        sh(&format!(
            "ip address add {ADDRESS}/32 dev lo
             echo '{ADDRESS} kubernetes.default.svc' >> /etc/hosts
             mkdir -p {ACCOUNT_DIRECTORY}"
        ))?;
        let api = Kubernetes::at(ADDRESS, &directory).with_port(443);
        let processes = api.start("--endpoint-reconciler-type=none")?;
        let account = Path::new(ACCOUNT_DIRECTORY);
        fs::copy(api.ca_file(), account.join("ca.crt"))?;
        Ok(Self {
            kubeconfig: api.write_kubeconfig()?,
            token_file: account.join("token"),
            _processes: processes,
        })
    }
}
