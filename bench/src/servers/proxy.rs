//! A TCP proxy that adds latency.

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

/// The source address of the proxy's own connections, which must not be redirected again.
pub(super) const SOURCE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

/// The maximum number of reads in flight in one direction.
const WINDOW: usize = 4096;

/// Starts a proxy for a loopback port, and returns the proxy's port. It runs until the process exits.
pub(super) fn start(target: u16, delay: Duration) -> io::Result<u16> {
    let listener = bound_to(Ipv4Addr::LOCALHOST)?.listen(128)?;
    let port = listener.local_addr()?.port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(connect(client, target, delay));
        }
    });
    Ok(port)
}

fn bound_to(address: Ipv4Addr) -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.bind((address, 0).into())?;
    Ok(socket)
}

async fn connect(mut client: TcpStream, target: u16, delay: Duration) -> io::Result<()> {
    let mut server = bound_to(SOURCE)?.connect((Ipv4Addr::LOCALHOST, target).into()).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
    tokio::try_join!(copy(from_client, to_server, delay), copy(from_server, to_client, delay)).map(drop)
}

/// Keeps reading while earlier bytes wait, so that delays do not add up.
async fn copy(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    delay: Duration,
) -> io::Result<()> {
    let (queue, mut queued) = mpsc::channel(WINDOW);
    let read = async move {
        let mut buffer = vec![0; 16 << 10];
        while let length @ 1.. = from.read(&mut buffer).await? {
            queue
                .send((Instant::now() + delay, buffer[..length].to_vec()))
                .await
                .map_err(io::Error::other)?;
        }
        Ok(())
    };
    let write = async {
        while let Some((due, bytes)) = queued.recv().await {
            sleep_until(due).await;
            to.write_all(&bytes).await?;
        }
        to.shutdown().await
    };
    tokio::try_join!(read, write).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn delays_each_write_once_and_forwards_the_close() {
        let ((mut sender, from), (to, mut receiver)) = (tokio::io::duplex(64), tokio::io::duplex(64));
        tokio::spawn(copy(from, to, Duration::from_millis(25)));
        let start = Instant::now();
        sender.write_u8(1).await.unwrap();
        tokio::time::sleep(Duration::from_millis(10)).await;
        sender.write_u8(2).await.unwrap();
        drop(sender);
        for expected in [(1, 25), (2, 35)] {
            assert_eq!((receiver.read_u8().await.unwrap(), start.elapsed().as_millis()), expected);
        }
        assert!(receiver.read_u8().await.is_err());
    }
}
