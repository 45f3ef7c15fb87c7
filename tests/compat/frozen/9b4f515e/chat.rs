use futures::StreamExt;
use libp2p::swarm::{NetworkBehaviour, SwarmEvent};
use libp2p::{Multiaddr, Swarm, SwarmBuilder, gossipsub, identity, noise, yamux};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::mpsc;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[derive(NetworkBehaviour)]
struct Chat {
    gossipsub: gossipsub::Behaviour,
    paxoskv: paxoskv::libp2p::Behaviour,
}

async fn gossip(mut swarm: Swarm<Chat>, mut lines: mpsc::Receiver<String>) -> Result<()> {
    let topic = gossipsub::IdentTopic::new("chat");
    swarm.behaviour_mut().gossipsub.subscribe(&topic)?;
    loop {
        tokio::select! {
            Some(line) = lines.recv() => {
                if let Err(error) = swarm.behaviour_mut().gossipsub.publish(topic.clone(), line) {
                    eprintln!("not sent: {error}");
                }
            }
            event = swarm.select_next_some() => {
                if let SwarmEvent::Behaviour(ChatEvent::Gossipsub(gossipsub::Event::Message { message, .. })) = event {
                    println!("{}", String::from_utf8_lossy(&message.data));
                }
            }
        }
    }
}

async fn talk(cluster: &paxoskv::Cluster, nickname: &str, lines: &mpsc::Sender<String>) -> Result<()> {
    let session = cluster.open_session().await?;
    if !cluster.put(&format!("nicknames/{nickname}"), &true).bound_to(&session).await?.won() {
        return Err(format!("{nickname} is taken").into());
    }
    println!("you are {nickname}");
    let mut input = BufReader::new(tokio::io::stdin()).lines();
    loop {
        tokio::select! {
            line = input.next_line() => match line? {
                Some(line) => lines.send(format!("<{nickname}> {line}")).await?,
                None => return Ok(()),
            },
            () = session.ended() => return Err("disconnected for too long: the nickname is lost".into()),
        }
    }
}

#[tokio::main]
async fn main() {
    if let Err(error) = run(std::env::args().skip(1).collect()).await {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

async fn run(arguments: Vec<String>) -> Result<()> {
    let [nickname, seat, listen, peers @ ..] = &arguments[..] else {
        return Err("usage: chat NICKNAME SEAT|- LISTEN [PEER…]".into());
    };
    let mut builder = paxoskv::native("chat").secret(paxoskv::Secret::new(&std::fs::read("secret")?)?);
    if seat != "-" {
        builder = builder.seat(seat.parse()?).data(format!("data/{seat}"));
    }
    let key = identity::Keypair::generate_ed25519();
    let (node, paxoskv) = builder.start_in_swarm(key.public().to_peer_id()).await?;

    let signed = gossipsub::MessageAuthenticity::Signed(key.clone());
    let gossipsub = gossipsub::Behaviour::new(signed, gossipsub::Config::default())?;
    let transport = SwarmBuilder::with_existing_identity(key).with_tokio();
    let transport = transport.with_websocket(noise::Config::new, yamux::Config::default).await?;
    let mut swarm = transport.with_behaviour(|_| Chat { gossipsub, paxoskv })?.build();
    swarm.listen_on(listen.parse()?)?;
    for peer in peers {
        swarm.dial(peer.parse::<Multiaddr>()?)?;
    }

    let (lines, typed) = mpsc::channel(16);
    tokio::spawn(gossip(swarm, typed));
    let result = tokio::select! {
        result = talk(node.cluster(), nickname, &lines) => result,
        Err(error) = node.stopped() => Err(error.into()),
    };
    node.leave().await;
    result
}
