//! Makes a subscription match a complete description, with its metadata, keys and webhook.

use std::{collections::BTreeMap, slice};

use tidegate_control_admin_core::{
    AdminError, DraftSummary, PlanSummary, PreparedWrite, WriteCall, lookup,
};
use tidegate_model::{Notice, NoticeCode};
use tidegate_proto::admin::v1::CreateSubscriptionRequest;
use tidegate_sealing::SealingKey;
use tidegate_state::{
    EnvironmentId, KeyRecord, Resource, StateReader, SubscriptionId, SubscriptionRecord,
    SubscriptionStatus,
};
use tidegate_telemetry::clock::now_ms;

use super::{
    SubscriptionService,
    create::{NewSubscription, Origin, create},
    declare::warnings,
    keys::{self, declared_id},
    lifecycle::{Period, change},
    metadata::check_metadata,
    offer::Terms,
    rotate::reject_invalidated_key,
    webhook::Submitted,
};

/// An API key that a description lists.
pub struct DeclaredKey {
    pub key: String,
    pub expires_ms: Option<u64>,
}

/// The most unlisted keys of one subscription whose expiry is remembered.
const UNLISTED_MAX: usize = 1024;
/// The most declared keys that a subscription stores, valid or not. The rest of a record's 256 keys is left for renewals.
const DECLARED_MAX: usize = 3 * keys::KEYS_MAX;

/// What one description of a subscription passes on to the next, in Unix milliseconds.
pub struct KeyExpiries<'a> {
    /// The expiries that it has declared, by key ID.
    pub declared: &'a mut BTreeMap<String, u64>,
    /// Those that a renewal or a user has given to keys that it no longer lists, by the key's hash.
    pub unlisted: &'a mut BTreeMap<String, u64>,
}

impl KeyExpiries<'_> {
    /// Adds to `unlisted` the declared keys of a subscription that have got another expiry, and returns their hashes.
    pub fn remember(&mut self, record: &SubscriptionRecord) -> Vec<String> {
        let mut hashes = Vec::new();
        for key in &record.keys {
            if let Some(ms) = key.expires_ms
                && key.id == declared_id(&record.id, key)
                && self.declared.get(&key.id) != Some(&ms)
            {
                self.unlisted.insert(key.hash.clone(), ms);
                hashes.push(key.hash.clone());
            }
        }
        hashes
    }
}

/// What a subscription should be.
pub struct Desired {
    new: NewSubscription,
    period: Period,
    metadata: BTreeMap<String, String>,
    keys: Vec<DeclaredKey>,
    webhook: Option<Submitted>,
    sealing_key: SealingKey,
    terms: &'static dyn Terms,
}

impl SubscriptionService {
    /// Validates the description of a subscription.
    pub fn desired(
        &self,
        call: &WriteCall,
        environment: &EnvironmentId,
        mut request: CreateSubscriptionRequest,
        declared: Vec<DeclaredKey>,
    ) -> Result<Desired, AdminError> {
        let metadata: BTreeMap<_, _> = request.metadata.drain().collect();
        check_metadata(&metadata)?;
        check_key_count(declared.len())?;
        for (index, one) in declared.iter().enumerate() {
            keys::check_custom(&one.key).map_err(|error| error.at(&format!("apiKeys[{index}]")))?;
        }
        let webhook =
            Submitted::take(&mut request.consumer_configuration, &self.keys, environment)?;
        let period = Period {
            starting_ms: None,
            ending_ms: Some(request.ending_ms),
        };
        let mut new = NewSubscription::new(
            request,
            metadata.clone(),
            String::new(),
            call.seed(),
            String::new(),
        );
        self.add_webhook(environment, &mut new, webhook.clone())?;
        Ok(Desired {
            new,
            period,
            metadata,
            keys: declared,
            webhook,
            sealing_key: self.keys.key(environment)?,
            terms: self.terms,
        })
    }

    /// Makes a new webhook start at the ends of its topics. This calls the API's broker, so authorise the caller first.
    pub async fn add_start_position(
        &self,
        call: &WriteCall,
        environment: &EnvironmentId,
        desired: &mut Desired,
    ) {
        self.add_start_positions(call, environment, slice::from_mut(&mut desired.new))
            .await;
    }
}

impl Desired {
    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Prepares a new subscription without keys. It is pending if the plan needs an approval, unless `is_accepted`.
    pub fn create(
        &self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        plan: &PlanSummary,
        is_accepted: bool,
    ) -> Result<(SubscriptionId, PreparedWrite), AdminError> {
        let mut new = self.new.clone();
        (new.plan, new.is_accepted) = (plan.id.to_string(), is_accepted);
        Ok((
            new.id(),
            create(
                state,
                environment,
                slice::from_ref(&new),
                Origin::New,
                self.terms,
            )?,
        ))
    }

    /// Prepares the changes of an open subscription, and returns what keeps clients from using it.
    pub fn update(
        &self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        (id, may_accept): (&SubscriptionId, bool),
        (api, plan): (&DraftSummary, &PlanSummary),
        expiries: &mut KeyExpiries<'_>,
    ) -> Result<(PreparedWrite, Vec<Notice>), AdminError> {
        let stored = lookup::subscription(state, environment, id)?;
        let is_pending = stored.value.status() == SubscriptionStatus::Pending;
        if self.has_keys() && (!plan.has_keys() || (is_pending && !may_accept)) {
            return Err(AdminError::field(
                "apiKeys",
                "none: the plan has no keys, or the subscription is pending",
            ));
        }
        let mut notices = Vec::new();
        let write = change(state, environment, &stored, |record| {
            self.period.set(record)?;
            record.metadata.clone_from(&self.metadata);
            if let Some(webhook) = &self.webhook {
                webhook.update(&self.sealing_key, record)?;
            }
            if is_pending && may_accept {
                record.set_status(SubscriptionStatus::Accepted);
                if let (Some(webhook), Some(new)) = (&mut record.webhook, &self.new.webhook) {
                    webhook.start_position.clone_from(&new.start_position);
                }
            }
            notices = self.set_keys(state, environment, api, record, expiries)?;
            notices.extend(warnings(plan, Some(record)));
            Ok(())
        })?;
        Ok((write, notices))
    }

    /// Replaces the declared keys. Keys that were created in another way stay, and revoked ones stay revoked.
    fn set_keys(
        &self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        api: &DraftSummary,
        record: &mut SubscriptionRecord,
        expiries: &mut KeyExpiries<'_>,
    ) -> Result<Vec<Notice>, AdminError> {
        expiries.remember(record);
        let previous = std::mem::take(&mut *expiries.declared);
        let (mut listed, mut notices) = (Vec::new(), Vec::new());
        for (index, declared) in self.keys.iter().enumerate() {
            let mut key = keys::new_record(state, environment, api, &declared.key, "")?;
            (key.id, key.expires_ms) = (declared_id(&record.id, &key), declared.expires_ms);
            expiries
                .declared
                .extend(key.expires_ms.map(|ms| (key.id.clone(), ms)));
            listed.push(key.hash.clone());
            let remembered = expiries.unlisted.remove(&key.hash);
            let path = format!("apiKeys[{index}]");
            let expires_ms = match record.keys.iter_mut().find(|known| known.hash == key.hash) {
                Some(known) if known.revoked_ms.is_some() => {
                    notices.push(Notice::new(
                        NoticeCode::SubscriptionState,
                        path,
                        "the key stays revoked",
                    ));
                    continue;
                }
                Some(known) => {
                    known.expires_ms = expiry(
                        known.expires_ms,
                        previous.get(&key.id).copied(),
                        key.expires_ms,
                    );
                    known.id = key.id;
                    known.expires_ms
                }
                None => {
                    reject_invalidated_key(state, environment, &key)?;
                    let expires_ms = expiry(remembered, None, key.expires_ms);
                    record.keys.push(KeyRecord { expires_ms, ..key });
                    expires_ms
                }
            };
            if expires_ms != declared.expires_ms {
                let message = "the key keeps the expiry that a renewal or a user has set";
                notices.push(Notice::new(NoticeCode::SubscriptionState, path, message));
            }
        }
        remove_declared_keys(record, &listed);
        check_capacity(record, expiries.unlisted.len())?;
        Ok(notices)
    }
}

/// Prepares closing a subscription. Its declared keys become free for a successor, except those with the `expiring`
/// hashes, which expire now.
pub fn retire(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    stored: &Resource<SubscriptionRecord>,
    expiring: &[String],
) -> Result<PreparedWrite, AdminError> {
    change(state, environment, stored, |record| {
        if record.status().is_open() {
            record.set_status(SubscriptionStatus::Closed);
        }
        remove_declared_keys(record, expiring);
        for key in &mut record.keys {
            if expiring.contains(&key.hash) {
                key.expires_ms = key.expires_ms.map(|ms| ms.min(now_ms()));
            }
        }
        Ok(())
    })
}

/// Returns the new expiry of a key. A description can postpone or remove only the one that it has `declared_before`.
fn expiry(stored: Option<u64>, declared_before: Option<u64>, declared: Option<u64>) -> Option<u64> {
    let by_hand = stored.filter(|_| stored != declared_before);
    by_hand.into_iter().chain(declared).min()
}

/// Fails if a subscription has too many keys. None is forgotten instead, because it would be valid when it is listed again.
fn check_capacity(record: &SubscriptionRecord, unlisted: usize) -> Result<(), AdminError> {
    let all = || record.keys.iter();
    check_key_count(all().filter(|key| keys::is_valid(key, now_ms())).count())?;
    let declared = all().filter(|key| key.id == declared_id(&record.id, key));
    let limit = if declared.count() > DECLARED_MAX {
        format!("{DECLARED_MAX} keys, including removed ones that are revoked or expired")
    } else if unlisted > UNLISTED_MAX {
        format!("{UNLISTED_MAX} removed keys that keep an expiry")
    } else {
        return Ok(());
    };
    let expected = format!("at most {limit}: delete the subscription, and create another");
    Err(AdminError::field("apiKeys", &expected))
}

fn check_key_count(count: usize) -> Result<(), AdminError> {
    if count > keys::KEYS_MAX {
        Err(AdminError::field(
            "apiKeys",
            &format!("at most {} keys", keys::KEYS_MAX),
        ))
    } else {
        Ok(())
    }
}

fn remove_declared_keys(record: &mut SubscriptionRecord, kept_hashes: &[String]) {
    record.keys.retain(|key| {
        key.revoked_ms.is_some()
            || kept_hashes.contains(&key.hash)
            || key.id != declared_id(&record.id, key)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expired_keys_have_a_limit_of_their_own() {
        let mut record = SubscriptionRecord::default();
        let mut key = KeyRecord {
            expires_ms: Some(1),
            ..KeyRecord::default()
        };
        key.id = declared_id(&record.id, &key);
        record.keys.resize(DECLARED_MAX, key.clone());
        assert!(check_capacity(&record, UNLISTED_MAX).is_ok());
        assert!(check_capacity(&record, UNLISTED_MAX + 1).is_err());
        record.keys.push(key);
        assert!(check_capacity(&record, 0).is_err());
    }

    #[test]
    fn only_a_declared_expiry_is_postponed() {
        assert_eq!(expiry(Some(5), Some(5), None), None);
        assert_eq!(expiry(Some(5), Some(5), Some(9)), Some(9));
        assert_eq!(expiry(Some(5), None, None), Some(5));
        assert_eq!(expiry(Some(5), Some(9), Some(9)), Some(5));
        assert_eq!(expiry(Some(5), None, Some(3)), Some(3));
    }
}
