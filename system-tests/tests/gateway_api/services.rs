//! What happens to a route when its Service changes.

use anyhow::ensure;
use serde_json::json;

use super::fixture::{await_status, with_route};
use crate::helm::cluster::{
    fixture::{Operator, retry},
    traffic::without_failed_requests,
};

fn await_output(operator: &Operator<'_>, script: &str, expected: &str) -> anyhow::Result<()> {
    retry(expected, || {
        let output = operator.sh(script)?;
        ensure!(output.contains(expected), "{output}");
        Ok(())
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn renamed_ports_fail_no_request_and_missing_pods_are_logged() -> anyhow::Result<()> {
    with_route(|operator, gateway| {
        without_failed_requests(gateway, "/orders/7", || {
            for [own, other] in [["one", "two"], ["two", "one"], ["three", "one"]] {
                // The backend rejects HTTP/1.1 on its second port.
                let patch = json!({"spec": {"ports": [
                    {"name": own, "port": 80, "targetPort": 3000},
                    {"name": other, "port": 81, "targetPort": 3001},
                ]}});
                operator.sh(&format!(
                    "kubectl -n shop patch service/orders --type merge -p '{patch}'"
                ))?;
                await_output(
                    operator,
                    "tidegate get route eu.shop.http.orders -o json | jq -c .",
                    &format!(r#""portName":"{own}""#),
                )?;
            }
            Ok(())
        })?;

        operator.sh("kubectl -n shop scale deployment/orders --replicas 0")?;
        await_status(gateway, &[], 503)?;
        await_output(
            operator,
            "tidegate logs --status 503 -o json",
            "the Service shop/orders:three:3000 has no ready endpoints",
        )
    })
}
