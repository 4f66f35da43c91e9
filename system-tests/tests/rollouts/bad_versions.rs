//! Each kind of bad version is rolled back, with evidence that names the cause.

use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    thread,
    time::Duration,
};

use tidegate_testkit::{TEST_TIMEOUT, eventually, http, wait_for};

use super::fixture::{Fleet, shop, shop_with};
use crate::definitions::keyless_with;

const LIMIT: &str = "--max-error-rate 5%";

/// Returns `Shop` with an upstream that sends `response` to every request. Without one it waits for the edge to leave.
fn proxying(response: Option<&'static str>) -> anyhow::Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let serve = move |stream: TcpStream| {
        let lines = BufReader::new(&stream).lines().map_while(Result::ok);
        lines
            .take_while(|line| response.is_none() || !line.is_empty())
            .for_each(drop);
        write!(&stream, "HTTP/1.1 {}", response.unwrap_or_default())
    };
    thread::spawn(move || {
        listener
            .incoming()
            .flatten()
            .for_each(|stream| drop(thread::spawn(move || serve(stream))))
    });
    Ok(keyless_with("Shop", "/shop", address, ""))
}

/// Sends a request to `/shop`, and waits at most `timeout` for each part of the response.
fn request(edge: SocketAddr, timeout: Duration) -> anyhow::Result<()> {
    let mut stream = TcpStream::connect(edge)?;
    stream.set_read_timeout(Some(timeout))?;
    stream
        .write_all(b"GET /shop HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: close\r\n\r\n")?;
    // Bad versions fail in many ways.
    let _ = stream.read_to_end(&mut Vec::new());
    Ok(())
}

/// Rolls each version out to one of two edges, and expects a rollback with this text.
fn roll_out(versions: &[(String, &str, &str)]) -> anyhow::Result<Fleet> {
    let mut fleet = Fleet::of_two()?;
    for (version, gate, evidence) in versions {
        fleet.deploy(version, &format!("--waves 50% --soak 1h {gate}"))?;
        let timeout = if evidence.contains("given up") {
            Duration::from_millis(100)
        } else {
            TEST_TIMEOUT
        };
        wait_for(evidence, TEST_TIMEOUT, || {
            for edge in fleet.addresses()?.repeat(10) {
                request(edge, timeout)?;
            }
            Ok((fleet.status()?["state"] != "running").then_some(()))
        })?;
        let reason = fleet.until_rolled_back()?;
        assert!(reason.contains(evidence), "{reason}");
    }
    Ok(fleet)
}

#[test]
fn a_failing_version_is_rolled_back_without_a_gate_option_and_not_deployed_again()
-> anyhow::Result<()> {
    let cut = "200 OK\r\ncontent-length: 9\r\n\r\nhello";
    let grpc = "200 OK\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n0\r\ngrpc-status: 13\r\n\r\n";
    let broken = shop("", 500, "broken");
    let mut fleet = roll_out(&[
        (
            proxying(Some(cut))?,
            "",
            "most with UPSTREAM_ABORTED_DURING_RESPONSE",
        ),
        (proxying(Some(grpc))?, "", "most with GRPC_INTERNAL"),
        (broken.clone(), "", "most with status 500"),
    ])?;
    eventually(
        "failed requests with status 200 in the logs",
        TEST_TIMEOUT,
        || {
            Ok(fleet
                .system
                .ok(&["logs", "Shop", "--failed", "--status", "200", "-o", "json"])?
                .contains("GRPC_INTERNAL"))
        },
    )?;

    let file = fleet.system.write("shop.yaml", &broken)?;
    let apply = ["apply", "-f", &file, "--deploy", "--no-waves"];
    let error = format!("{:#}", fleet.system.ok(&apply).unwrap_err());
    assert!(
        error.contains("as deployment 6") && error.contains("most with status 500"),
        "{error}"
    );
    fleet.system.ok(&[&apply[..], &["--force"]].concat())?;
    fleet.until_changed(2).map(drop)
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn the_error_gate_sees_rejections_clients_that_give_up_and_a_wrong_path() -> anyhow::Result<()> {
    let missing = "404 Not Found\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
    roll_out(&[
        (shop("", 401, "closed"), LIMIT, "rejected by the gateway"),
        (proxying(Some(missing))?, LIMIT, "most with status 404"),
        (proxying(None)?, LIMIT, "given up by their clients"),
        (
            shop("", 200, "moved").replace("/shop", "/shpo"),
            LIMIT,
            "the traffic has vanished",
        ),
    ])
    .map(drop)
}

#[test]
fn an_approval_names_its_wave_and_promotion_ends_the_rollout() -> anyhow::Result<()> {
    let mut fleet = Fleet::of_two()?;
    fleet.deploy(
        &shop("", 200, "new"),
        "--waves 10%,50% --soak 0s --approval",
    )?;
    fleet.until("paused")?;
    let resume = ["rollout", "resume", "Shop", "--wave", "1"];
    fleet.system.ok(&resume)?;
    fleet.until("paused")?;
    let error = format!("{:#}", fleet.system.ok(&resume).unwrap_err());
    assert!(
        error.contains("is in wave 2 of 3 (50%), not in wave 1"),
        "{error}"
    );
    fleet.system.ok(&["rollout", "promote", "Shop", "--wait"])?;
    assert_eq!(fleet.changed()?.len(), 2);
    assert_eq!(fleet.status()?["state"], "completed");
    Ok(())
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_version_that_fails_in_one_small_region_is_rolled_back() -> anyhow::Result<()> {
    let mut fleet = Fleet::of_two()?;
    let fails_in_us = "{policy: mock, configuration: {status: '200', content: new}}, \
        {policy: mock, condition: \"{#request.headers['X-Us'] != null}\", configuration: {status: '500'}}";
    let options = "--waves 100% --soak 1h --max-error-rate 50% --allow-failures";
    fleet.deploy(&shop_with(fails_in_us), options)?;
    fleet.until_changed(2)?;
    let edges = fleet.addresses()?;
    // Edges report independently. If the small region came first, it would be all traffic so far.
    eventually("the report of the large region", TEST_TIMEOUT, || {
        (0..50).try_for_each(|_| http::get(edges[0], "/shop").map(drop))?;
        anyhow::Ok(fleet.status()?["regions"][0]["newTraffic"]["requests"].as_u64() > Some(300))
    })?;
    wait_for("the rollout to end", TEST_TIMEOUT, || {
        for _ in 0..10 {
            (0..5).try_for_each(|_| http::get(edges[0], "/shop").map(drop))?;
            http::get_with(edges[1], "/shop", &[("X-Us", "yes")])?;
        }
        Ok((fleet.status()?["state"] != "running").then_some(()))
    })?;
    let reason = fleet.until_rolled_back()?;
    assert!(
        reason.contains(r#"region "us""#) && reason.contains("most with status 500"),
        "{reason}"
    );

    // The figures outlast the edges that have counted them.
    let errors =
        || anyhow::Ok(fleet.status()?["regions"][1]["newTraffic"]["errors"].as_u64() > Some(10));
    eventually("the figures", TEST_TIMEOUT, errors)?;
    fleet.system.kill("two")?;
    assert!(errors()?);
    Ok(())
}
