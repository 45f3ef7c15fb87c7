//! Content negotiation (RFC 9110, section 12.5.1).

use axum::http::{HeaderMap, StatusCode, header};
use headers_accept::Accept;
use mediatype::{MediaType, MediaTypeList, ReadParams, names};

use crate::http::problem::Problem;

/// The offered media type that the client prefers, if it accepts any. Without a preference, that is the first.
pub(in crate::http) fn choose<'a>(headers: &HeaderMap, offered: &[&'a str]) -> Option<&'a str> {
    // Most clients send one of these, which need no parsing.
    let first = *offered.first()?;
    if headers.get_all(header::ACCEPT).iter().all(|line| line == "*/*" || line == first) {
        return Some(first);
    }
    // No offer has variants, so parameters such as `charset` must not prevent a match.
    negotiate(headers, offered, |range| match range.get_param(names::Q) {
        Some(weight) => format!("{};q={weight}", range.essence()),
        None => range.essence().to_string(),
    })
}

/// Refuses a request that accepts no offer and excludes the first with `q=0`. One that merely names other types gets
/// the first offer, as the RFC permits.
pub(in crate::http) fn check(headers: &HeaderMap, offered: &[&str]) -> Result<(), Problem> {
    let (Some(first), None) = (offered.first(), choose(headers, offered)) else { return Ok(()) };
    if negotiate(headers, &[first], |range| range.essence().to_string()).is_some() {
        let why =
            format!("Accept permits no available type: this route responds with {}", offered.join(" or "));
        return Err(Problem::new(StatusCode::NOT_ACCEPTABLE, "InvalidArgument", why));
    }
    Ok(())
}

fn negotiate<'a>(
    headers: &HeaderMap,
    offered: &[&'a str],
    simplify: fn(&MediaType<'_>) -> String,
) -> Option<&'a str> {
    let mut ranges = Vec::new();
    for line in headers.get_all(header::ACCEPT) {
        // Some common clients send one malformed range among valid ones.
        ranges
            .extend(MediaTypeList::new(line.to_str().unwrap_or("?")).flatten().map(|range| simplify(&range)));
    }
    if ranges.is_empty() {
        return offered.first().copied();
    }
    let types: Vec<_> = offered.iter().map(|offer| MediaType::parse(offer).ok()).collect::<Option<_>>()?;
    let best = ranges.join(",").parse::<Accept>().ok()?.negotiate(&types)?;
    offered.iter().zip(&types).find_map(|(offer, kind)| (kind == best).then_some(*offer))
}
