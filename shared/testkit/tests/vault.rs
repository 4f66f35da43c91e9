//! The Vault of tests.

use serde_json::{Value, json};
use tidegate_testkit::Vault;

#[test]
fn keeps_a_secret_while_sealed_until_it_is_deleted() -> anyhow::Result<()> {
    let vault = Vault::start()?;
    let read = || vault.call("GET", "secret/data/shop", &Value::Null);
    vault.put("shop", &json!({"password": "hunter2"}))?;
    vault.seal()?;
    assert!(read().is_err_and(|error| error.to_string().contains("sealed")));
    vault.unseal()?;
    assert_eq!(read()?["data"]["data"]["password"], "hunter2");
    vault.delete("shop")?;
    assert!(read().is_err_and(|error| error.to_string().contains("404")));
    Ok(())
}
