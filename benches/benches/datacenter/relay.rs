//! A loopback UDP relay with the delay and the MTU of a wide-area link.

use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

const ONE_WAY: Duration = Duration::from_millis(40);
const MAX_PAYLOAD: usize = 1472;

/// A process listens on one address, and others reach it at another.
#[derive(Clone, Copy)]
pub struct Port {
    pub listen: SocketAddr,
    pub public: SocketAddr,
}

/// Binds a socket with the buffers that akt asks for.
pub fn bind(addr: SocketAddr) -> UdpSocket {
    let socket = UdpSocket::bind(addr).unwrap();
    let options = socket2::SockRef::from(&socket);
    options.set_recv_buffer_size(4 << 20).unwrap();
    options.set_send_buffer_size(4 << 20).unwrap();
    socket
}

/// Returns the ports of one side, followed by those of the other.
pub fn start(per_side: usize) -> Vec<Port> {
    let sockets = || {
        (0..2 * per_side)
            .map(|_| bind(([127, 0, 0, 1], 0).into()))
            .collect::<Vec<_>>()
    };
    let public = Arc::new(sockets());
    let reserved = sockets();
    let port = |(public, listen): (&UdpSocket, UdpSocket)| Port {
        listen: listen.local_addr().unwrap(),
        public: public.local_addr().unwrap(),
    };
    let ports: Vec<_> = public.iter().zip(reserved).map(port).collect();
    for (to, Port { listen, .. }) in ports.iter().copied().enumerate() {
        let (delayed, due) = mpsc::channel::<(Instant, usize, Vec<u8>)>();
        let sockets = Arc::clone(&public);
        thread::spawn(move || {
            for (at, from, packet) in due {
                thread::sleep(at.saturating_duration_since(Instant::now()));
                let _ = sockets[from].send_to(&packet, listen);
            }
        });
        let sockets = Arc::clone(&public);
        let ports = ports.clone();
        thread::spawn(move || {
            let mut packet = [0; MAX_PAYLOAD + 1];
            loop {
                let Ok((length @ ..=MAX_PAYLOAD, source)) = sockets[to].recv_from(&mut packet)
                else {
                    continue;
                };
                match ports.iter().position(|port| port.listen == source) {
                    Some(from) if from / per_side == to / per_side => {
                        drop(sockets[from].send_to(&packet[..length], listen))
                    }
                    Some(from) => delayed
                        .send((Instant::now() + ONE_WAY, from, packet[..length].to_vec()))
                        .unwrap(),
                    None => {}
                }
            }
        });
    }
    ports
}
