//! Elects the one replica that writes.

use std::{env, time::Duration};

use hyper::StatusCode;
use k8s_openapi::{
    api::coordination::v1::{Lease, LeaseSpec},
    apimachinery::pkg::apis::meta::v1::MicroTime,
    jiff::Timestamp,
};
use kube::{Api, Client, api::PostParams};
use tokio::time::{Instant, sleep, timeout_at};
use uuid::Uuid;

use super::calls::{CallError, call};

const LEASE_SECONDS: i32 = 15;
/// A leader that cannot renew for this long stops, well before another replica may start.
const RENEW_TIMEOUT: Duration = Duration::from_secs(10);
const INTERVAL: Duration = Duration::from_secs(2);

/// What one replica knows of the Lease.
struct Candidate {
    identity: String,
    /// Expiry counts from when a version was first seen, so the replicas' clocks need not agree.
    observed: Option<(LeaseSpec, Instant)>,
}

impl Candidate {
    fn holds(&self, lease: &LeaseSpec) -> bool {
        lease.holder_identity.as_ref() == Some(&self.identity)
    }

    /// Returns the Lease as acquired or renewed, or `None` while another replica holds it.
    fn claim(&mut self, mut lease: LeaseSpec, now: Instant) -> Option<LeaseSpec> {
        let time = MicroTime(Timestamp::now());
        if !self.holds(&lease) {
            self.observed.take_if(|(observed, _)| *observed != lease);
            let (_, since) = self.observed.get_or_insert_with(|| (lease.clone(), now));
            let seconds = lease.lease_duration_seconds.unwrap_or(LEASE_SECONDS);
            let is_held = lease
                .holder_identity
                .as_ref()
                .is_some_and(|holder| !holder.is_empty());
            if is_held && now < *since + Duration::from_secs(seconds.unsigned_abs().into()) {
                return None;
            }
            lease.holder_identity = Some(self.identity.clone());
            lease.acquire_time = Some(time.clone());
            lease.lease_transitions = Some(
                lease
                    .lease_transitions
                    .map_or(0, |count| count.saturating_add(1)),
            );
        }
        lease.lease_duration_seconds = Some(LEASE_SECONDS);
        lease.renew_time = Some(time);
        Some(lease)
    }
}

/// This replica's part in the election.
pub(crate) struct Election {
    leases: Api<Lease>,
    name: String,
    candidate: Candidate,
}

impl Election {
    pub(crate) fn new(client: Client, namespace: &str, name: String) -> Self {
        let pod = env::var("HOSTNAME").unwrap_or_default();
        Self {
            leases: Api::namespaced(client, namespace),
            name,
            candidate: Candidate {
                identity: format!("{pod}_{}", Uuid::new_v4()),
                observed: None,
            },
        }
    }

    /// Waits for the Lease, and returns the time from which it counts.
    pub(crate) async fn acquire(&mut self) -> Instant {
        tracing::info!(lease = %self.name, "waiting for the lease");
        loop {
            let started = Instant::now();
            match self.claim().await {
                Ok(true) => {
                    tracing::info!(lease = %self.name, "acquired the lease");
                    return started;
                }
                Err(error) if !error.is(StatusCode::CONFLICT) => {
                    tracing::warn!(lease = %self.name, %error, "cannot acquire the lease");
                }
                Ok(false) | Err(_) => {}
            }
            sleep(INTERVAL).await;
        }
    }

    pub(crate) async fn renew_until_lost(&mut self, mut renewed: Instant) {
        loop {
            let attempt = async {
                sleep(INTERVAL).await;
                (Instant::now(), self.claim().await)
            };
            match timeout_at(renewed + RENEW_TIMEOUT, attempt).await {
                Ok((started, Ok(true))) => renewed = started,
                Ok((_, Err(error))) => tracing::warn!(%error, "cannot renew the lease"),
                Ok((_, Ok(false))) | Err(_) => return,
            }
        }
    }

    /// Lets another replica take over at once, if this one holds the Lease.
    pub(crate) async fn release(&self) {
        let release = async {
            let mut lease = self.leases.get_opt(&self.name).await?.unwrap_or_default();
            if let Some(spec) = lease
                .spec
                .as_mut()
                .filter(|spec| self.candidate.holds(spec))
            {
                spec.holder_identity = None;
                self.leases
                    .replace(&self.name, &PostParams::default(), &lease)
                    .await?;
            }
            Ok(())
        };
        if let Err(error) = call(release).await {
            tracing::warn!(%error, "cannot release the lease");
        }
    }

    /// Returns whether this replica holds the Lease. Of concurrent claims, the API server accepts one.
    async fn claim(&mut self) -> Result<bool, CallError> {
        let mut lease = call(self.leases.get_opt(&self.name))
            .await?
            .unwrap_or_default();
        lease.spec = self
            .candidate
            .claim(lease.spec.unwrap_or_default(), Instant::now());
        if lease.spec.is_none() {
            return Ok(false);
        }
        let parameters = PostParams::default();
        if lease.metadata.resource_version.is_some() {
            call(self.leases.replace(&self.name, &parameters, &lease)).await?;
        } else {
            lease.metadata.name = Some(self.name.clone());
            call(self.leases.create(&parameters, &lease)).await?;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn candidates() -> [Candidate; 2] {
        ["a", "b"].map(|name| Candidate {
            identity: name.to_owned(),
            observed: None,
        })
    }

    #[test]
    fn a_lease_expires_by_the_clock_of_its_observer() {
        let ([mut leader, mut standby], start) = (candidates(), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut lease = leader.claim(LeaseSpec::default(), at(0)).unwrap();
        lease.renew_time = Some(MicroTime(Timestamp::UNIX_EPOCH));
        assert_eq!(standby.claim(lease.clone(), at(0)), None);
        let lease = leader.claim(lease, at(10)).unwrap();
        assert_eq!(standby.claim(lease.clone(), at(20)), None);
        assert_eq!(standby.claim(lease.clone(), at(34)), None);
        let lease = standby.claim(lease, at(35)).unwrap();
        assert_eq!(lease.lease_transitions, Some(1));
        assert_eq!(leader.claim(lease, at(36)), None);
    }

    #[test]
    fn a_released_lease_is_acquired_at_once() {
        let ([mut leader, mut standby], now) = (candidates(), Instant::now());
        let mut lease = leader.claim(LeaseSpec::default(), now).unwrap();
        lease.holder_identity = None;
        let lease = standby.claim(lease, now).unwrap();
        assert!(standby.holds(&lease));
    }
}
