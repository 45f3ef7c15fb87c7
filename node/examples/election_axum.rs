//! An axum application whose instances elect a leader to run a background job (here, a counter).
//!
//! The application's routes are served on the node's listen address.

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::routing::get;
use paxoskv::recipes::{Election, Leadership};
use paxoskv::{Cluster, native};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// State shared with the handlers. `cluster` is set once the node has started.
#[derive(Clone, Default)]
struct App {
    cluster: Arc<std::sync::OnceLock<Cluster>>,
    counted: Arc<AtomicU64>,
}

/// Returns the leader's address. Any instance can answer.
async fn leader(State(app): State<App>) -> String {
    let Some(cluster) = app.cluster.get() else { return "starting".into() };
    match cluster.election("app").leader().timeout(Duration::from_secs(5)).await {
        Ok(Some(found)) => found.value().unwrap_or_else(|error| error.to_string()),
        Ok(None) => "nobody".into(),
        Err(error) => error.to_string(),
    }
}

/// Campaigns in a loop, and runs the job for as long as this instance is the leader.
async fn lead(election: Election, address: String, counted: Arc<AtomicU64>) -> Result<(), paxoskv::Error> {
    loop {
        let office = election.campaign(&address).await?;
        tokio::select! {
            biased;
            _ = office.lost() => {}
            () = job(&office, &counted) => {}
        }
    }
}

/// The leader's job. Real work would pass the fencing token to the resources that it changes.
async fn job(office: &Leadership, counted: &AtomicU64) {
    println!("elected, token {}", office.token());
    while !office.should_stop() {
        counted.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::main]
async fn main() {
    if let Err(error) = run().await {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

async fn run() -> Result<(), Box<dyn Error>> {
    let app = App::default();
    let routes = Router::new().route("/leader", get(leader)).with_state(app.clone());
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    // A single-seat cluster. With three instances, only one would count at a time.
    let node =
        native("app").cluster_size(1).seat(1).memory().listener(listener).routes(routes).start().await?;
    app.cluster.get_or_init(|| node.cluster().clone());
    let election = node.cluster().election("app");
    tokio::spawn(lead(election.clone(), address.to_string(), app.counted.clone()));

    // Wait for a leader, then request its address as a client would.
    let mut leaders = election.observe();
    while futures::StreamExt::next(&mut leaders).await.transpose()?.is_some_and(|state| state.found.is_none())
    {
    }
    let mut visitor = TcpStream::connect(address).await?;
    let request = format!("GET /leader HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    visitor.write_all(request.as_bytes()).await?;
    let mut answer = String::new();
    visitor.read_to_string(&mut answer).await?;
    println!("{answer}");
    assert!(answer.ends_with(&address.to_string()), "the leader is this instance");
    while app.counted.load(Ordering::Relaxed) < 3 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }

    // The job stops after its current step, and its next campaign fails.
    node.drain(Duration::from_secs(10)).await;
    Ok(())
}
