//! `apply` and `promote` neither grant nor withdraw access without saying so.

use crate::users::caller::{Caller, api, start};

const APPLICATION: &str = "---
apiVersion: tidegate/v1
kind: Application
metadata: {name: billing}
spec: {description: ours}
";
const SUBSCRIPTION: &str = "---
apiVersion: gravitee.io/v1alpha1
kind: Subscription
metadata: {name: paid}
spec: {api: {name: shop}, application: {name: billing}, plan: Keyed}
";

#[test]
fn a_promotion_keeps_subscribed_plans_and_copies_only_current_members() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let more = "    - {name: Next, security: {type: api-key}, status: published}
  members: [{sourceId: eve, role: OWNER}]
";
    admin.apply(&api("shop", more), "--deploy")?;
    for line in [
        "environment create prod",
        "user create eve --no-password",
        "promote shop --to prod",
        "deploy shop -e prod",
        "app create billing -e prod",
        "sub create --api shop --plan Keyed --app billing -e prod",
        "plan close Keyed --api shop",
        "deploy shop",
    ] {
        admin.ok(line)?;
    }
    assert!(!admin.ok("member list --api shop -e prod")?.contains("eve"));

    let statuses = || admin.column("plan list --api shop -e prod", "status");
    let promoted = admin.json("promote shop --to prod")?.to_string();
    assert!(promoted.contains("plan-kept-open"), "{promoted}");
    assert_eq!(statuses()?, ["published", "published"]);
    admin.ok("promote shop --to prod --close-plans")?;
    assert_eq!(statuses()?, ["closed", "published"]);
    Ok(())
}

#[test]
fn the_application_of_a_consumer_must_be_adopted_once() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let eve = admin.user("eve", &["--in-environment --role USER"])?;
    let files = api("shop", "") + APPLICATION + SUBSCRIPTION;
    for metadata in ["id: billing, name: other", "name: billing"] {
        eve.apply(&APPLICATION.replace("name: billing", metadata), "")?;
        admin.fails(
            &format!("{} --deploy", admin.apply_line(&files)?),
            "--adopt",
        )?;
        eve.ok("app delete billing")?;
    }
    eve.ok("app create billing")?;
    let only_named = admin.apply_line(&(api("shop", "") + SUBSCRIPTION))?;
    admin.fails(&format!("{only_named} --deploy"), "--adopt")?;
    admin.apply(&files, "--deploy --adopt")?;
    admin.apply(&files, "").map(drop)
}

#[test]
fn pruning_closes_a_subscription_without_a_manifest() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let closes = |files: &str| -> anyhow::Result<bool> {
        let results = admin.apply(files, "--deploy --managed-by git --prune -o json")?;
        Ok(results.contains("deleted"))
    };
    let shop = api("shop", "");
    for _ in 0..2 {
        assert!(!closes(&format!("{shop}{APPLICATION}{SUBSCRIPTION}"))?);
    }
    let id = admin.column("sub list", "id")?.remove(0);
    assert!(closes(&shop)?);
    assert_eq!(
        admin.json(&format!("get subscription {id}"))?["status"],
        "CLOSED"
    );
    assert!(!closes(&shop)?);
    Ok(())
}

#[test]
fn the_creator_of_an_application_need_not_adopt_it_under_its_first_name() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let eve = admin.user("eve", &["--in-environment --role USER"])?;
    let created = admin.json("app create billing")?;
    admin.ok("member transfer eve --app billing")?;
    admin.apply(APPLICATION, "")?;

    let renamed = format!("id: {}, name: payroll", created["id"]);
    eve.apply(&APPLICATION.replace("name: billing", &renamed), "")?;
    let payroll = APPLICATION.replace("billing", "payroll");
    admin.fails(&admin.apply_line(&payroll)?, "--adopt")
}

#[test]
fn files_that_grant_nothing_new_need_no_adoption() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let eve = admin.user("eve", &["--in-environment --role USER"])?;
    eve.apply(APPLICATION, "")?;
    admin.apply(&(api("shop", "") + SUBSCRIPTION), "--deploy --adopt")?;
    admin.apply(&api("bank", ""), "--deploy")?;
    let files = [APPLICATION, SUBSCRIPTION].concat();
    admin.apply(&files, "")?;
    let more = SUBSCRIPTION.replace("shop", "bank").replace("paid", "more");
    admin.fails(&admin.apply_line(&(files + &more))?, "--adopt")
}

#[test]
fn a_subscription_shows_a_deployed_closing_until_it_is_transferred() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let next = "    - {name: Next, security: {type: api-key}, status: published}\n";
    let files = api("shop", next) + APPLICATION + SUBSCRIPTION;
    admin.apply(&files, "--deploy")?;
    let is_marked = || {
        admin
            .json("sub list")
            .map(|listed| listed[0]["planClosed"] == true)
    };
    let closed = files.replacen("status: published", "status: closed", 1);
    assert!(
        admin
            .apply(&closed, "-o json")?
            .contains("its plan is closed")
    );
    assert!(!is_marked()?);
    admin.ok("deploy shop")?;
    assert!(is_marked()?);
    admin.ok("sub transfer --api shop --from Keyed --to Next")?;
    assert!(!is_marked()?);
    Ok(())
}
