//! A rollout is rejected if it would not protect what it seems to.

use super::fixture::{Fleet, shop};

#[test]
fn a_rollout_rejects_gates_without_analytics_and_plans_that_would_stay_open() -> anyhow::Result<()>
{
    let system = Fleet::start("1")?.system;
    let start = |definition: &str, options: &[&str]| {
        system.ok(&["apply", "-f", &system.write("shop.yaml", definition)?])?;
        let deploy = ["deploy", "Shop", "--waves", "50%", "--soak", "1h"];
        let ran = system.run(&[&deploy, options].concat())?;
        if ran.code == 0 {
            system.ok(&["rollout", "abort", "Shop"])?;
        }
        anyhow::Ok((ran.code, ran.stderr))
    };
    let check = |definition: &str, options: &[&str], code, cause: &str| {
        let ran = start(definition, options)?;
        assert!(ran.0 == code && ran.1.contains(cause), "{ran:?}");
        anyhow::Ok(())
    };
    let plain = shop("", 200, "new");
    let uncounted = format!("{plain}  analytics: {{enabled: false}}\n");
    assert!(!start(&plain, &[])?.1.contains("warning"));
    check(&uncounted, &[], 1, "count no requests")?;
    check(&uncounted, &["--allow-failures"], 0, "")?;

    system.ok(&["deploy", "Shop"])?;
    check(&plain, &[], 1, "no baseline")?;
    let closed = plain.replacen("status: published", "status: closed", 1);
    check(&closed, &["--allow-failures"], 1, "would stay open")
}
