//! Client-visible behaviour of an edge in a real system.

use std::process::Command;

use crate::definitions::TIDEGATE;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http};

#[test]
fn curl_speaks_every_version_in_clear_text_and_tls() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let ca = system
        .data_dir()
        .join("pki/web-ca.pem")
        .display()
        .to_string();
    let clear = format!("http://{}/echo/x", system.edge(0)?);
    let sealed = format!(
        "https://localhost:{}/echo/x",
        system.address("edges", 0, "https")?.port()
    );
    for (version, url, expected) in [
        ("--http1.1", &clear, "1.1"),
        ("--http2-prior-knowledge", &clear, "2"),
        ("--http1.1", &sealed, "1.1"),
        ("--http2", &sealed, "2"),
    ] {
        let output = Command::new("curl")
            .args([
                "-sS",
                "--noproxy",
                "*",
                "--max-time",
                "20",
                "--cacert",
                &ca,
                version,
            ])
            .args(["-o", "/dev/null", "-w", "%{http_code} %{http_version}", url])
            .output()?;
        let output_text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert_eq!(
            output_text,
            format!("200 {expected}"),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    Ok(())
}

#[test]
fn metrics_health_and_access_log_show_what_happened() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let log = folder.path().join("access.log");
    let log_path = log.display().to_string();
    let system = System::start_with(
        &TIDEGATE,
        &[],
        &[("TIDEGATE_ACCESS_LOG", log_path.as_str())],
    )?;
    assert_eq!(http::get(system.edge(0)?, "/echo/logged")?.status, 200);
    let technical = system.address("edges", 0, "technical")?;
    assert_eq!(http::get(technical, "/health/live")?.status, 200);
    assert_eq!(http::get(technical, "/health/ready")?.status, 200);
    let metrics = http::get(technical, "/metrics")?.text();
    assert!(
        metrics.contains("tidegate_edge_http_requests_total"),
        "{metrics}"
    );
    assert!(
        metrics.contains("tidegate_edge_snapshot_revision"),
        "{metrics}"
    );
    eventually("the access log", TEST_TIMEOUT, || {
        let text = std::fs::read_to_string(&log)?;
        let Some(line) = text.lines().find(|line| line.contains("/echo/logged")) else {
            return Ok(false);
        };
        let record: serde_json::Value = serde_json::from_str(line)?;
        Ok(record["status"] == 200)
    })
}
