//! A released cluster stores no expiries of unlisted keys, and still never extends a renewed key.

use anyhow::Context as _;
use serde_json::json;

use super::{
    archive::{for_each_release, start_node},
    level_6::{TERRAFORM, automate, specifications},
};

#[test]
fn a_renewed_key_expires_when_it_is_unlisted_below_level_7() -> anyhow::Result<()> {
    let (path, listed) = specifications()?
        .into_iter()
        .find(|(_, it)| it["apiKeys"].is_array())
        .context("a subscription")?;
    let mut unlisted = listed.clone();
    unlisted["apiKeys"] = json!([]);
    // The key from the renewal takes the last place.
    let mut full = listed.clone();
    full["apiKeys"] = (1..tidegate_model::limits::SUBSCRIPTION_KEYS)
        .map(|number| json!({"key": format!("{number:036}")}))
        .collect();
    for_each_release(
        |level| level == 6,
        |folder| {
            let system = start_node(folder)?;
            let put = |body| automate(&system, TERRAFORM, &path, Some(body))?.json(200);
            let stored = put(&listed)?;
            let id = stored["id"].as_str().context("an ID")?;
            let expiry = || {
                let keys = system.json(&["key", "list", "--subscription", id])?;
                anyhow::Ok(
                    keys[0]["expiresAt"]
                        .as_str()
                        .context("an expiry")?
                        .to_owned(),
                )
            };
            system.ok(&["key", "renew", "--subscription", id])?;
            let renewed = expiry()?;

            put(&unlisted)?;
            let expired = expiry()?;
            assert!(expired < renewed, "{expired} {renewed}");
            assert!(
                put(&listed)?["errors"]
                    .to_string()
                    .contains("keeps the expiry")
            );
            assert_eq!(expiry()?, expired);
            put(&full)?;
            put(&listed)?;
            assert_eq!(expiry()?, expired);
            Ok(())
        },
    )
}
