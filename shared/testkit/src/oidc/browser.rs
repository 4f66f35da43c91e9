//! The browser's part of a login: redirects, cookies and forms. It connects only to the provider.

use std::{collections::BTreeMap, net::SocketAddr};

use anyhow::{Context as _, bail, ensure};

use crate::http::{self, Response};

const MAX_REQUESTS: usize = 12;
/// The password of all users.
const PASSWORD: &str = "secret";

pub(super) fn log_in(provider: SocketAddr, url: &str, user: &str) -> anyhow::Result<String> {
    let mut cookies = BTreeMap::new();
    let (mut url, mut form) = (url.to_owned(), String::new());
    for _ in 0..MAX_REQUESTS {
        let path = target(provider, &url).with_context(|| format!("{url} is on another host"))?;
        let response = send(provider, path, &form, &mut cookies)?;
        if let Some(location) = response.header("location") {
            if target(provider, location).is_none() {
                return Ok(location.to_owned());
            }
            (url, form) = (location.to_owned(), String::new());
        } else {
            let (status, page) = (response.status, response.text());
            ensure!(status == 200, "{url}: {status} {page}");
            (url, form) = fill_form(&page, user).with_context(|| format!("no form: {page}"))?;
        }
    }
    bail!("the provider did not accept {user} within {MAX_REQUESTS} requests")
}

/// Returns the path and query of a URL, if it is the provider's.
fn target(provider: SocketAddr, url: &str) -> Option<&str> {
    let target = url.strip_prefix(&format!("http://{provider}"));
    Some(target.unwrap_or(url)).filter(|target| target.starts_with('/'))
}

/// Posts `form`, or sends a GET if it is empty.
fn send(
    provider: SocketAddr,
    target: &str,
    form: &str,
    cookies: &mut BTreeMap<String, String>,
) -> anyhow::Result<Response> {
    let pairs: Vec<_> = cookies.values().map(String::as_str).collect();
    let cookie = pairs.join("; ");
    let headers = [
        ("Cookie", cookie.as_str()),
        ("Content-Type", "application/x-www-form-urlencoded"),
    ];
    let response = match form {
        "" => http::get_with(provider, target, &headers[..1])?,
        form => http::request(provider, "POST", target, &headers, form.as_bytes())?,
    };
    for (_, line) in response
        .headers
        .iter()
        .filter(|(name, _)| name == "set-cookie")
    {
        let pair = line.split(';').next().unwrap_or_default();
        let (name, _) = pair.split_once('=').context("a cookie has a value")?;
        cookies.insert(name.to_owned(), pair.to_owned());
    }
    Ok(response)
}

/// Returns the action and the body for the login or consent form of either provider.
fn fill_form(page: &str, user: &str) -> Option<(String, String)> {
    let (_, form) = page.split_once("<form")?;
    let action = quoted_after(form, " action=")?.replace("&amp;", "&");
    let body = match quoted_after(form, r#"name="prompt" value="#) {
        Some(prompt) => format!("prompt={prompt}&login={user}&password={PASSWORD}"),
        None => format!("username={user}&password={PASSWORD}"),
    };
    Some((action, body))
}

fn quoted_after<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    text.split_once(prefix)?.1.split('"').nth(1)
}
