//! Keeps an edge a member: joins, renews, comes back after its certificate has ended.

use std::{sync::Arc, time::Duration};

use tidegate_sync::edge::{Alarm, AlarmCode};
use time::OffsetDateTime;
use tokio::{sync::watch, time::sleep};

use super::{
    call::{CallError, Proof},
    credentials::Credentials,
    state::{Membership, Secrets},
};
use crate::{node_state::NodeState, sync_client::Local};

/// First pause after nodes were asked; doubles until there is a certificate that will do for a while.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// Longest such pause.
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// Longest time between two looks at the clock: a machine that sleeps, or whose clock is set, gives no sign of it.
pub(crate) const LOOK_EVERY: Duration = Duration::from_secs(10);

/// Keeps the certificate in force until it is dropped; each new one goes to `credentials`.
pub(crate) async fn keep(
    mut member: Membership,
    credentials: watch::Sender<Option<Arc<Credentials>>>,
    local: Arc<Local>,
) {
    let mut pause = PAUSE_MIN;
    // Without them it would refuse API keys that are good, and a relay has none to give.
    let mut lacks_secrets = !local.has_secrets();
    if !lacks_secrets {
        publish(&mut member, &credentials, &local).await;
    }
    loop {
        if !lacks_secrets {
            await_renewal(&member, &local.state).await;
        }
        if obtain(&mut member, &local.state).await {
            lacks_secrets = false;
            publish(&mut member, &credentials, &local).await;
            // By a clock that is wrong, every certificate is due as soon as it is there.
            if !is_due(&member) {
                pause = PAUSE_MIN;
            }
        }
        sleep(pause.mul_f64(rand::random_range(0.5..=1.0))).await;
        pause = (pause * 2).min(PAUSE_MAX);
    }
}

/// Returns when it is time for another certificate, or a node does not take the one there is.
async fn await_renewal(member: &Membership, state: &NodeState) {
    let Some(own) = member.kept.certificate() else {
        return;
    };
    let left = own.renewal() - OffsetDateTime::now_utc();
    // Thousands of edges that joined together should not come back together.
    let early = left.max(time::Duration::ZERO) * rand::random_range(0.0..=0.05_f64);
    loop {
        let now = OffsetDateTime::now_utc();
        if own.is_due(now) || own.is_due(now + early) {
            return;
        }
        let left = Duration::try_from(own.renewal() - now - early).unwrap_or_default();
        sleep(left.min(LOOK_EVERY)).await;
        if state.take_doubt() {
            return;
        }
    }
}

fn is_due(member: &Membership) -> bool {
    let own = member.kept.certificate();
    own.is_some_and(|own| own.is_due(OffsetDateTime::now_utc()))
}

async fn publish(
    member: &mut Membership,
    credentials: &watch::Sender<Option<Arc<Credentials>>>,
    local: &Arc<Local>,
) {
    if let Some(Secrets {
        pepper,
        property_key,
    }) = member.secrets.take()
    {
        // First: with the certificate comes a view that needs them.
        local.keep_pepper(pepper).await;
        local.keep_property_key(property_key).await;
    }
    if let Some(new) = member.credentials() {
        local
            .state
            .set_certificate_end(new.not_after().unix_timestamp());
        credentials.send_replace(Some(Arc::new(new)));
    }
}

/// Asks all nodes in turn, first by the certificate there is, then by a token. True if one gave a certificate.
async fn obtain(member: &mut Membership, state: &NodeState) -> bool {
    let mut proofs = Vec::new();
    proofs.extend(member.kept.has_joined().then_some(Proof::Certificate));
    proofs.extend(member.token.is_some().then_some(Proof::Token));
    let mut reason = String::new();
    for proof in proofs {
        match ask_all(member, proof).await {
            Ok(()) => return true,
            // Nobody has said no: a token would only be wasted.
            Err(
                error @ (CallError::Transport(_) | CallError::Silent | CallError::Unavailable(_)),
            ) => {
                let error = &error as &dyn std::error::Error;
                tracing::warn!(error, "no certificate from the control plane");
                let own = member.kept.certificate();
                let trouble = own.and_then(|own| {
                    trouble(own.not_before, own.not_after, OffsetDateTime::now_utc())
                });
                if let Some(detail) = trouble {
                    state.raise(&Alarm::new(AlarmCode::Identity, detail));
                }
                return false;
            }
            // Why the certificate does not do says more than that an old token does not either.
            Err(error) if reason.is_empty() => reason = error.to_string(),
            Err(_also_refused) => {}
        }
    }
    state.raise(&Alarm::new(AlarmCode::Identity, reason));
    false
}

/// What is wrong with a certificate that no node replaces, and where to look.
fn trouble(
    not_before: OffsetDateTime,
    not_after: OffsetDateTime,
    now: OffsetDateTime,
) -> Option<&'static str> {
    if now < not_before {
        return Some(
            "by the clock of this machine the certificate is not valid yet: set the clock (NTP)",
        );
    }
    (not_after < now).then_some(
        "the certificate has ended, and no node gives another: see whether the clock of this machine is right, and \
         whether it reaches the nodes",
    )
}

async fn ask_all(member: &mut Membership, proof: Proof) -> Result<(), CallError> {
    let mut last = CallError::NothingToShow;
    let urls = member.kept.nodes();
    let start = rand::random_range(0..urls.len().max(1));
    for url in urls.iter().cycle().skip(start).take(urls.len()) {
        match member.ask(url, proof).await {
            Ok(credentials) => {
                if let Err(error) = member.take(&credentials) {
                    // In force all the same: a restart will renew again.
                    let error = &error as &dyn std::error::Error;
                    tracing::error!(error, "the new certificate is not kept");
                }
                let end = member.kept.certificate().map(|own| own.not_after);
                tracing::info!(url, ?proof, ?end, "certificate obtained");
                return Ok(());
            }
            Err(error @ CallError::Refused(_)) => return Err(error),
            Err(error) => last = error,
        }
    }
    Err(last)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_wrong_is_named() {
        let now = OffsetDateTime::UNIX_EPOCH + time::Duration::days(20_000);
        let day = time::Duration::DAY;
        let said = |from, to| trouble(now + from, now + to, now).unwrap_or_default();
        assert_eq!(said(-day, day), "");
        for (from, to) in [(day, 2 * day), (-2 * day, -day)] {
            assert!(said(from, to).contains("clock of this machine"));
        }
    }
}
