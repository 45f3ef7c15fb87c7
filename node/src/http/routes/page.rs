//! The web page, with this node as its back end. All its URLs are relative, for proxies with a sub-path.

use axum::Router;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

/// The paths of the page's files, with their content. The build script collects them.
static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/page.rs"));

/// Forbids resources from other origins, and framing.
const POLICY: &str = "default-src 'self'; frame-ancestors 'none'";

/// The routes share a router with those of an embedding application, so the directory has an unlikely name.
pub(in crate::http) fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    Router::new()
        .route("/", get(async || respond("index.html", index())))
        .route("/page.css", get(async || respond("page.css", file("www/style.css"))))
        .route(
            "/page.js",
            get(async || respond("page.js", Some("import \"./paxoskv-page/www/node_main.js\";\n"))),
        )
        .route("/paxoskv-page/{*file}", get(async |Path(name): Path<String>| respond(&name, file(&name))))
}

fn file(name: &str) -> Option<&'static str> {
    FILES.iter().find_map(|(path, text)| (*path == name).then_some(*text))
}

fn index() -> Option<String> {
    let page = file("www/index.html")?
        .replace(r#"data-backend="tabs""#, r#"data-backend="node""#)
        .replace("buzzer.css", "paxoskv-page/www/health.css")
        .replace("main.js", "page.js")
        .replace("style.css", "page.css")
        .replace("icon.svg", "paxoskv-page/www/icon.svg");
    Some(page)
}

fn respond(name: &str, text: Option<impl IntoResponse>) -> Response {
    let Some(text) = text else { return StatusCode::NOT_FOUND.into_response() };
    let kind = match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };
    let policy = (header::CONTENT_SECURITY_POLICY, POLICY);
    ([(header::CONTENT_TYPE, kind), (header::CACHE_CONTROL, "no-cache"), policy], text).into_response()
}
