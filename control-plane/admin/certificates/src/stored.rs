//! Reads and writes the three parts of a certificate.

use tidegate_control_admin_core::{AdminError, PreparedWrite, paging};
use tidegate_control_rights::{decode, encode};
use tidegate_model::{
    ErrorCode, Kind,
    certificate::{
        Acme, CERTIFICATE_KIND, CHALLENGES_KIND, Certificate, CertificateObject, Material, Validity,
    },
};
use tidegate_state::{
    Collection as _, DocumentRecord, Documents, EnvironmentId, StateReader, op::PublishCertificate,
    query,
};

use crate::progress::{Progress, StoredAccount, digest};

pub(crate) const CERTIFICATES: Documents<'static> = Documents::new(Kind::Certificate.name());
pub(crate) const PROGRESS: Documents<'static> = Documents::new(Kind::CertificateStatus.name());

/// Identifies a certificate in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CertificateRef {
    pub environment: EnvironmentId,
    pub id: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Stored {
    pub reference: CertificateRef,
    pub name: String,
    pub spec: Certificate,
    pub progress: Progress,
    /// The revision of the progress, which every write of the manifest or the object changes too; 0 for a new certificate.
    pub revision: u64,
    /// `None` until the first order is complete.
    pub material: Option<Material>,
    pub owner_group: Option<String>,
}

pub(crate) fn read_spec(record: &DocumentRecord) -> Result<Certificate, AdminError> {
    Certificate::read(&decode(record)?).map_err(AdminError::Invalid)
}

impl CertificateRef {
    /// Lists the certificates of all environments.
    pub(crate) fn all(state: &dyn StateReader) -> Result<Vec<Self>, AdminError> {
        let (mut environments, mut all) = (Vec::new(), Vec::new());
        paging::for_each(
            |after| query::environments(state, after, query::PAGE_MAX),
            |found| environments.push(found.value.id),
        )?;
        for environment in environments {
            paging::for_each(
                |after| CERTIFICATES.names(state, &environment, after, query::PAGE_MAX),
                |(_, id)| {
                    all.push(Self {
                        environment: environment.clone(),
                        id,
                    })
                },
            )?;
        }
        Ok(all)
    }

    /// Returns the revision from which views have its open challenges.
    pub(crate) fn challenges_revision(&self, state: &dyn StateReader) -> Result<u64, AdminError> {
        Ok(
            query::live(state, &self.environment, CHALLENGES_KIND, &self.id)?
                .ok_or(AdminError::Contention)?
                .revision,
        )
    }

    /// Fails with [`AdminError::Contention`] unless its progress has this revision.
    pub(crate) fn require_revision(
        &self,
        state: &dyn StateReader,
        revision: u64,
    ) -> Result<(), AdminError> {
        match PROGRESS.get(state, &self.environment, &self.id)? {
            Some(found) if found.revision == revision => Ok(()),
            _ => Err(AdminError::Contention),
        }
    }

    pub(crate) fn read(&self, state: &dyn StateReader) -> Result<Option<Stored>, AdminError> {
        let found = CERTIFICATES.get(state, &self.environment, &self.id)?;
        found
            .map(|found| Stored::with_manifest(state, &self.environment, &found.value))
            .transpose()
    }
}

impl Stored {
    /// Combines a manifest with the stored progress and object of its ID.
    pub(crate) fn with_manifest(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        record: &DocumentRecord,
    ) -> Result<Self, AdminError> {
        let (progress, revision) = match PROGRESS.get(state, environment, &record.id)? {
            Some(found) => (decode(&found.value)?, found.revision),
            None => (Progress::default(), 0),
        };
        let object = match query::live(state, environment, CERTIFICATE_KIND, &record.id)? {
            Some(live) => query::object(state, &query::hash_of(&live.value.object_hash)?)?,
            None => None,
        };
        let object = object
            .map(|bytes| serde_json::from_slice::<CertificateObject>(&bytes))
            .transpose();
        let object = object
            .map_err(|error| AdminError::Internal(format!("certificate {}: {error}", record.id)))?;
        let (material, owner_group) = object
            .map(|object| (object.material, object.owner_group))
            .unzip();
        Ok(Self {
            reference: CertificateRef {
                environment: environment.clone(),
                id: record.id.clone(),
            },
            name: record.name.clone(),
            spec: read_spec(record)?,
            progress,
            revision,
            material,
            owner_group: owner_group.flatten(),
        })
    }

    /// Returns the chain that edges serve with its validity, unless only they can read it.
    pub(crate) fn chain(&self) -> Option<(&str, Validity)> {
        match self.material.as_ref()? {
            Material::Stored {
                chain, validity, ..
            } => Some((chain, *validity)),
            Material::Secret { .. } => None,
        }
    }

    /// Returns its ACME settings, or the error for a certificate from elsewhere.
    pub(crate) fn require_acme(&self) -> Result<&Acme, AdminError> {
        self.spec
            .acme()
            .ok_or_else(|| self.not_ordered("has no ACME settings"))
    }

    /// Returns the account that has ordered what edges serve.
    pub(crate) fn issuing_account(&self) -> Result<&StoredAccount, AdminError> {
        self.require_acme()?;
        let issued = self.progress.issued.as_ref();
        issued
            .and_then(|issued| issued.account.as_ref().or(self.progress.account.as_ref()))
            .ok_or_else(|| self.not_ordered("has not been issued to an account of this cluster"))
    }

    fn not_ordered(&self, cause: &str) -> AdminError {
        AdminError::precondition(
            ErrorCode::CertificateNotOrdered,
            format!("the certificate {:?} {cause}", self.name),
        )
    }

    /// Returns the write of the progress, for a change that does not concern edges.
    pub(crate) fn write_progress(&self) -> PreparedWrite {
        let CertificateRef { environment, id } = &self.reference;
        // The newest account of a digest is first.
        let key = |account: &StoredAccount| {
            format!(
                "{}/{}/{}",
                account.digest,
                u64::MAX - account.created_ms,
                digest(&id.as_str().into())
            )
        };
        let progress = DocumentRecord {
            id: id.clone(),
            name: id.clone(),
            keys: self.progress.account.iter().map(key).collect(),
            document: encode(&self.progress).into(),
            owners: vec![CERTIFICATES.resource_key(environment, id)],
        };
        PreparedWrite {
            preconditions: vec![PROGRESS.precondition(environment, id, self.revision)],
            ops: vec![PROGRESS.put_op(environment, progress)],
            ..PreparedWrite::default()
        }
    }

    /// Returns the write of the progress and the object.
    pub(crate) fn write(&self) -> PreparedWrite {
        let (CertificateRef { environment, id }, spec) = (&self.reference, &self.spec);
        let (fallback_hosts, hosts) = spec
            .hosts
            .iter()
            .cloned()
            .partition(|host| self.progress.fallback_hosts.contains(host));
        let object = self.material.clone().map(|material| CertificateObject {
            name: self.name.clone(),
            hosts,
            fallback_hosts,
            challenge_apis: self.progress.challenge_apis.clone(),
            tags: spec.tags.clone(),
            api: spec.api.clone(),
            owner_group: self.owner_group.clone(),
            material,
        });
        let order = self
            .progress
            .order
            .as_ref()
            .filter(|_| spec.acme().is_some_and(|acme| acme.dns.is_none()));
        let publish = PublishCertificate {
            environment: environment.clone(),
            id: id.clone(),
            object: object.as_ref().map(encode).unwrap_or_default().into(),
            tags: spec.tags.clone(),
            required_tags: spec.sharding_tags().required().iter().cloned().collect(),
            challenges: order
                .map(|order| encode(&order.challenges))
                .unwrap_or_default()
                .into(),
        };
        let mut write = self.write_progress();
        write.ops.push(publish.into());
        write
    }
}

/// Returns the newest account with this digest that a certificate has. An account is thus deleted with its last certificate.
pub(crate) fn shared_account(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    digest: &str,
) -> Result<Option<StoredAccount>, AdminError> {
    if let Some((_, id)) = PROGRESS
        .keys_from(state, environment, &format!("{digest}/"), None, 1)?
        .items
        .pop()
        && let Some(found) = PROGRESS.get(state, environment, &id)?
    {
        return Ok(decode::<Progress>(&found.value)?.account);
    }
    Ok(None)
}
