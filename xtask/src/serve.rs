//! A server of static files, for the browser tests.

use std::convert::Infallible;
use std::io;
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::header::{CACHE_CONTROL, HeaderValue, LOCATION};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tower_http::services::ServeDir;
use tower_http::services::fs::ServeFileSystemResponseBody;

/// The packages, which no test changes. Caching them saves each further tab a request for every module.
const PACKAGES: [&str; 5] = ["/pkg/", "/bundled/", "/before/", "/later/", "/rust/"];

/// The response to this path clears the site's data, as the logout of an application may.
const LOGOUT: &str = "/logout";

/// Serves a folder's files, and where it has no index at `/`, sends visitors to `/www/`. Never returns.
///
/// # Errors
///
/// The listener is broken.
pub async fn serve(listener: TcpListener, folder: &Path) -> io::Result<Infallible> {
    listener.set_nonblocking(true)?;
    let listener = tokio::net::TcpListener::from_std(listener)?;
    let files = TowerToHyperService::new(ServeDir::new(folder));
    let to_page = !folder.join("index.html").exists();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            // Either that visitor has left, or there are too many.
            Err(_) => {
                tokio::time::sleep(Duration::from_millis(10)).await;
                continue;
            }
        };
        // Otherwise a file waits for the delayed acknowledgement of its headers.
        stream.set_nodelay(true).ok();
        let files = files.clone();
        let answer = service_fn(move |request| answer(files.clone(), request, to_page));
        tokio::spawn(async move {
            hyper::server::conn::http1::Builder::new()
                .serve_connection(TokioIo::new(stream), answer)
                .await
                .ok()
        });
    }
}

async fn answer(
    files: TowerToHyperService<ServeDir>,
    request: Request<Incoming>,
    to_page: bool,
) -> Result<Response<ServeFileSystemResponseBody>, Infallible> {
    let moved = to_page && request.uri().path() == "/";
    let is_logout = request.uri().path() == LOGOUT;
    let is_package = PACKAGES.iter().any(|prefix| request.uri().path().starts_with(prefix));
    let mut response = hyper::service::Service::call(&files, request).await?;
    let caching = if is_package && response.status().is_success() { "max-age=3600" } else { "no-cache" };
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static(caching));
    if is_logout {
        headers.insert("clear-site-data", HeaderValue::from_static("\"storage\""));
    }
    if moved {
        headers.insert(LOCATION, HeaderValue::from_static("/www/"));
        *response.status_mut() = StatusCode::TEMPORARY_REDIRECT;
    }
    Ok(response)
}
