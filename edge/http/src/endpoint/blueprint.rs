//! Builds HTTP endpoints from discovered instances.

use std::fmt::Debug;

use http::{HeaderName, HeaderValue};
use tidegate_edge_core::{
    discovery::{Blueprint, Instance},
    endpoint::BuildError,
    health::CheckTemplate,
    traffic::Traffic,
};
use tidegate_edge_transport::upstream::{
    TargetError, TargetOptions, TargetPath, TlsOptions, UpstreamTarget,
};

use super::compiled::{CompiledEndpoint, PassedFields};

/// Makes HTTP endpoints.
#[derive(Debug)]
pub struct HttpBlueprint {
    /// Place of the service in the definition, for errors.
    pub(crate) place: String,
    /// Everything but host, port and TLS.
    pub(crate) options: TargetOptions,
    /// TLS of those that speak it.
    pub(crate) tls: TlsOptions,
    /// Whether they do, unless the source says so.
    pub(crate) secured: bool,
    /// Base path, unless the source says so.
    pub(crate) path: Box<str>,
    /// Name in `Host` and in certificates.
    pub(crate) host: Option<Box<str>>,
    pub(crate) headers: Box<[(HeaderName, HeaderValue)]>,
    pub(crate) passed: PassedFields,
    pub(crate) follows_redirects: bool,
    pub(crate) check: Option<CheckTemplate>,
}

impl Blueprint for HttpBlueprint {
    type Endpoint = CompiledEndpoint;

    fn endpoint(
        &self,
        instance: &Instance,
        name: Box<str>,
    ) -> Result<CompiledEndpoint, BuildError> {
        let called = self.host.as_ref().or(instance.name.as_ref());
        let mut options = TargetOptions {
            host: instance.host.to_string(),
            port: instance.port,
            called: called.map(ToString::to_string),
            ..self.options.clone()
        };
        if instance.secured.unwrap_or(self.secured) {
            options.tls = Some(self.tls.clone());
        }
        let failed = |source: TargetError| BuildError::Target {
            path: self.place.clone(),
            source,
        };
        let target = UpstreamTarget::intern(options).map_err(failed)?;
        let path = TargetPath::new(instance.path.as_deref().unwrap_or(&self.path), None);
        let check = self.check.as_ref();
        let check = check.map(|check| check.for_endpoint(&target, &path));
        Ok(CompiledEndpoint {
            name,
            health: check.transpose()?.map(Into::into),
            target,
            path,
            headers: self.headers.clone(),
            passed: self.passed,
            follows_redirects: self.follows_redirects,
            traffic: Traffic::default(),
        })
    }
}
