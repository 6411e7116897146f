//! An actor that reads a socket through an attached stream, and reconnects when it restarts.
//!
//! ```sh
//! cargo run --bin socket
//! ```
//!
//! It prints:
//!
//! ```text
//! connected after 0 restarts
//! price: 101
//! price: 102
//! not a price: oops
//! connected after 1 restarts
//! price: 103
//! the server has closed the connection
//! ```
#![expect(clippy::print_stdout, reason = "example program")]

use std::error::Error;
use std::io;
use std::net::SocketAddr;

use akt::prelude::*;
use futures_util::stream::{self, Stream};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

#[actor]
struct Ticker {
    server: SocketAddr,
}

#[handlers]
impl Ticker {
    /// Runs again on each restart, after the previous stream and its socket have been dropped.
    #[on(start)]
    async fn connect(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        let socket = TcpStream::connect(self.server).await?;
        println!("connected after {} restarts", ctx.restarts());
        ctx.attach_stream("prices", lines(socket), |me, line| me.receive(line))
            .on_end(|me| me.closed());
        Ok(())
    }

    /// The next line is read only after this returns, so a slow actor slows the server down.
    #[handler]
    fn receive(&mut self, line: io::Result<String>, ctx: &mut Ctx<Self>) {
        let line = match line {
            Ok(line) => line,
            Err(error) => return ctx.fail(error),
        };
        match line.parse::<u64>() {
            Ok(price) => println!("price: {price}"),
            Err(error) => {
                println!("not a price: {line}");
                ctx.fail(error);
            }
        }
    }

    #[handler]
    fn closed(&mut self, ctx: &mut Ctx<Self>) {
        println!("the server has closed the connection");
        ctx.stop();
    }
}

/// Any `Stream` can be attached, such as a `FramedRead` of tokio-util, which also limits the length of a line.
fn lines(socket: TcpStream) -> impl Stream<Item = io::Result<String>> {
    stream::unfold(BufReader::new(socket).lines(), async |mut lines| {
        let line = lines.next_line().await.transpose()?;
        Some((line, lines))
    })
}

/// Sends a bad line on the first connection, and accepts a second only once the client has closed the first.
async fn serve(listener: TcpListener) -> io::Result<()> {
    let (mut first, _) = listener.accept().await?;
    first.write_all(b"101\n102\noops\n").await?;
    first.read_to_end(&mut Vec::new()).await?;

    let (mut second, _) = listener.accept().await?;
    second.write_all(b"103\n").await
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let server = listener.local_addr()?;
    let system = ActorSystem::builder("market").start()?;
    let ticker = system.spawn_with(move || Ticker { server }).await?;

    serve(listener).await?;
    ticker.stopped().await;
    system.shutdown().await;
    Ok(())
}
