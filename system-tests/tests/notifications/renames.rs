//! What names an API or application follows its rename.

use serde_json::Value;
use tidegate_testkit::callback::{Callback, Reply};

use super::fixture::notifier;
use crate::users::caller::{Caller, api, start};

const REFERRERS: &str = "---
apiVersion: tidegate/v1
kind: Dashboard
metadata: {name: board}
spec:
  filter: {apis: [Orders]}
  widgets: [{type: NUMBER, filter: {apis: [Orders], applications: [shop]}}]
---
apiVersion: tidegate/v1
kind: Alert
metadata: {name: down}
spec: {api: Orders, condition: {type: ENDPOINT_DOWN}}
";

fn application(name: &str) -> String {
    format!(
        "apiVersion: tidegate/v1\nkind: Application\nmetadata: {{id: first, name: {name}}}\nspec: {{}}\n"
    )
}

#[test]
fn references_follow_a_rename_and_ignore_the_next_holder_of_the_name() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let callback = Callback::start(|_| Reply::Status(204))?;
    let (owner, other) = (admin.publisher("owner")?, admin.publisher("other")?);
    let author = admin.user("author", &["--in-environment --role ADMIN"])?;
    owner.apply(&api("Orders", ""), "")?;
    admin.apply(&application("shop"), "")?;
    let by_api = notifier(
        "by-api",
        "apis: [Orders], events: [API_UPDATED, SUBSCRIPTION_NEW],",
        &callback.url("/api"),
    );
    let by_application = notifier("by-app", "applications: [shop],", &callback.url("/app"));
    author.apply(&(by_api + &by_application + REFERRERS), "")?;

    let renamed = owner.ok("export Orders")?.replace("Orders", "Sales");
    let output = owner.apply(&renamed, "--allow-breaking -o json")?;
    assert!(output.contains("references-stale"), "{output}");
    admin.apply(&application("store"), "")?;
    other.apply(&api("Orders", ""), "")?;
    admin.ok("app create shop")?;
    admin.ok("sub create --api Orders --plan Keyed --app shop")?;
    admin.ok("sub create --api Sales --plan Keyed --app store")?;

    // The first event of the API is its rename.
    for (path, count) in [("/api", 2), ("/app", 1)] {
        for call in callback.wait_for(path, count)? {
            let event: Value = serde_json::from_str(&call.body)?;
            assert_eq!(event["api"]["name"], "Sales", "{event}");
        }
    }
    for resource in ["notifier by-api", "dashboard board", "alert down"] {
        let text = admin.ok(&format!("export {resource}"))?;
        assert!(
            text.contains("Sales") && !text.contains("Orders") && !text.contains("shop"),
            "{text}"
        );
    }

    // The rename has not made the API's owner the notifier's author.
    admin.ok("user disable author")?;
    let text = admin.ok("export notifier by-api")?;
    assert!(text.contains("suspended: true"), "{text}");
    Ok(())
}
