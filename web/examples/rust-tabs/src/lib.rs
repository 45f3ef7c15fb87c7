#![cfg(target_family = "wasm")]

use std::time::Duration;

use futures::{TryStreamExt, future::try_join3};
use paxoskv_web::{BrowserTimer, Cluster, Error};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
pub async fn start() -> Result<(), JsError> {
    let node = paxoskv_web::tabs("rust-tabs").start().await?;
    match run(node.cluster()).await {
        Err(Error::Closed) => Ok(node.stopped().await?),
        other => Ok(other?),
    }
}

async fn run(cluster: &Cluster) -> Result<(), Error> {
    let count = cluster.update("tabs", |count: Option<u64>| count.unwrap_or(0) + 1).await?;
    let me = format!("tab {}", count.value::<u64>()?);
    show("me", &me);

    // The first put wins, and later ones return its value.
    show("first", &cluster.put("first", &me).await?.value::<String>()?);

    try_join3(take_turns(cluster), campaign(cluster, &me), follow_leader(cluster)).await.map(drop)
}

async fn take_turns(cluster: &Cluster) -> Result<(), Error> {
    loop {
        show("lock", "waiting");
        let guard = cluster.lock("printer").await?;
        show("lock", &format!("held with token {}", guard.token()));
        BrowserTimer::new().sleep(Duration::from_secs(1)).await;
        // Dropping the guard releases the lock.
    }
}

async fn campaign(cluster: &Cluster, me: &str) -> Result<(), Error> {
    loop {
        let leadership = cluster.election("leader").campaign(me).await?;
        // Run the leader's work in a `select` with this future.
        leadership.lost().await;
    }
}

async fn follow_leader(cluster: &Cluster) -> Result<(), Error> {
    let mut states = cluster.election("leader").observe();
    while let Some(state) = states.try_next().await? {
        let leader = state.found.map(|found| found.value::<String>()).transpose()?;
        show("leader", leader.as_deref().unwrap_or("none"));
    }
    Ok(())
}

fn show(id: &str, text: &str) {
    if let Some(element) = web_sys::window().and_then(|window| window.document()?.get_element_by_id(id)) {
        element.set_text_content(Some(text));
    }
}
