//! Gravitee's routes for media.

use serde_json::json;

use super::files::{MULTIPART, V1, form, page};
use crate::{
    rest::client::{Rest, RestResponse},
    users::caller::{Caller, api, start},
};

const GIF: &str = "GIF89a<script>alert(1)</script>";
/// From `sha256sum`.
const GIF_HASH: &str = "2f966db473e01ebeb1fd0cd33503b836656c07b6d45a398b8afdd937f397cfba";

fn post(rest: &Rest<'_>, path: &str, name: &str, content: &str) -> anyhow::Result<RestResponse> {
    let (header, body) = (
        format!("Content-Type: {MULTIPART}"),
        form(name, content.as_bytes()),
    );
    rest.send("POST", &format!("{V1}{path}"), &[&header], Some(&body))
}

fn call(rest: &Rest<'_>, method: &str, path: &str) -> anyhow::Result<RestResponse> {
    rest.send(method, &format!("{V1}{path}"), &[], None)
}

#[test]
fn files_are_uploaded_served_safely_attached_and_deleted() -> anyhow::Result<()> {
    let system = start()?;
    let rest = Rest::admin(&system)?;
    let anonymous = Rest {
        system: &system,
        credentials: Vec::new(),
    };
    for name in ["../Zürich; 1.gif", "again.gif"] {
        let uploaded = post(&rest, "/portal/media/upload", name, GIF)?;
        assert_eq!((uploaded.status, &*uploaded.text), (200, GIF_HASH));
    }
    let listed = call(&rest, "GET", "/portal/media")?.json(200)?;
    assert_eq!(listed["pagination"]["totalCount"], 1);
    assert_eq!(listed["data"][0]["fileName"], "Zürich; 1.gif");

    let unused = call(&anonymous, "GET", &format!("/portal/media/{GIF_HASH}"))?;
    assert_eq!(unused.status, 404);
    images_are_shown_and_cached(&rest)?;
    other_files_are_downloads(&rest)?;
    bad_uploads_are_rejected(&rest, &anonymous)?;
    attached_files_stay(&rest, &anonymous)?;

    let path = format!("/portal/media/{GIF_HASH}");
    assert_eq!(call(&anonymous, "DELETE", &path)?.status, 401);
    assert_eq!(call(&rest, "DELETE", &path)?.status, 204);
    assert_eq!(call(&rest, "DELETE", &path)?.code(404)?, "NOT_FOUND");
    assert_eq!(call(&anonymous, "GET", &path)?.code(404)?, "NOT_FOUND");
    Ok(())
}

fn images_are_shown_and_cached(rest: &Rest<'_>) -> anyhow::Result<()> {
    let path = format!("{V1}/portal/media/{}", GIF_HASH.to_uppercase());
    let served = rest.send("GET", &path, &[], None)?;
    assert_eq!((served.status, &*served.text), (200, GIF));
    let etag = format!("\"{GIF_HASH}\"");
    for (name, value) in [
        ("content-type", "image/gif"),
        ("etag", &etag),
        ("cache-control", "private, no-cache"),
        (
            "content-disposition",
            "inline; filename=\"Z-rich--1.gif\"; filename*=UTF-8''Z%C3%BCrich%3B%201.gif",
        ),
    ] {
        assert_eq!(served.header(name), Some(value));
    }
    let condition = format!("If-None-Match: \"other\", W/{etag}");
    let cached = rest.send("GET", &path, &[&condition], None)?;
    assert_eq!((cached.status, &*cached.text), (304, ""));
    let elsewhere = path.replace("environments/DEFAULT", "environments/other");
    assert_eq!(rest.send("GET", &elsewhere, &[], None)?.status, 404);
    Ok(())
}

fn other_files_are_downloads(rest: &Rest<'_>) -> anyhow::Result<()> {
    for content in ["<svg onload='alert(1)'/>", "<html><script/>", "%PDF-1.7"] {
        let hash = post(rest, "/portal/media/upload", "logo.png", content)?.text;
        let served = call(rest, "GET", &format!("/portal/media/{hash}"))?;
        let header = |name| served.header(name).unwrap_or_default();
        assert_eq!(served.text, content);
        assert_eq!(header("content-type"), "application/octet-stream");
        assert_eq!(header("x-content-type-options"), "nosniff");
        assert!(header("content-disposition").starts_with("attachment;"));
        assert!(header("content-security-policy").ends_with("sandbox"));
    }
    Ok(())
}

fn bad_uploads_are_rejected(rest: &Rest<'_>, anonymous: &Rest<'_>) -> anyhow::Result<()> {
    let path = "/portal/media/upload";
    for (size, status) in [
        (0, 400),
        (1 << 20, 200),
        ((1 << 20) + 1, 413),
        (3 << 20, 413),
    ] {
        assert_eq!(
            post(rest, path, "a", &"x".repeat(size))?.status,
            status,
            "{size}"
        );
    }
    assert_eq!(post(anonymous, path, "a", "x")?.status, 401);
    assert_eq!(rest.post(path, &json!({}))?.code(415)?, "MEDIA_TYPE");
    let header = format!("Content-Type: {MULTIPART}");
    let cut = rest.send(
        "POST",
        &format!("{V1}{path}"),
        &[&header],
        Some(b"--part\r\n"),
    )?;
    assert_eq!(cut.code(400)?, "INVALID");
    Ok(())
}

fn attached_files_stay(rest: &Rest<'_>, anonymous: &Rest<'_>) -> anyhow::Result<()> {
    let admin = Caller::admin(rest.system)?;
    let pages = page("guide", "api: shop, content: Text") + &page("welcome", "content: Text");
    admin.apply(&(api("shop", "") + &pages), "")?;
    for (owner, page, other) in [
        ("/apis/shop", "guide", "welcome"),
        ("/portal", "welcome", "guide"),
    ] {
        let of_page = |page| format!("{owner}/pages/{page}/media");
        assert_eq!(post(rest, &of_page(other), "a.txt", "x")?.status, 404);
        let attached = post(rest, &of_page(page), "notes.txt", page)?.json(201)?;
        let listed = call(rest, "GET", &of_page(page))?.json(200)?;
        assert_eq!(listed, json!([attached]));

        let file = format!(
            "{owner}/media/{}",
            attached["hash"].as_str().unwrap_or_default()
        );
        // The page is not published.
        assert_eq!(call(anonymous, "GET", &file)?.status, 404);
        assert_eq!(call(rest, "GET", &file)?.text, page);
        assert_eq!(call(rest, "DELETE", &file)?.code(400)?, "MEDIA_IN_USE");
        admin.ok(&format!("delete page {page}"))?;
        assert_eq!(call(rest, "DELETE", &file)?.status, 204);
    }
    let hash = post(rest, "/apis/shop/media/upload", "a.txt", "x")?.text;
    let listed = call(rest, "GET", "/apis/shop/media")?.json(200)?;
    assert_eq!(listed["pagination"]["totalCount"], 1);
    assert_eq!(listed["data"][0]["hash"], hash);
    Ok(())
}
