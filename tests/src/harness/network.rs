//! A loopback UDP relay that can cut nodes off, without root privileges.
//!
//! Each node listens on a private port and advertises a port of the relay.

use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::Duration;

struct Port {
    listen: SocketAddr,
    public: UdpSocket,
    is_isolated: bool,
    /// The percentage of its incoming packets that is dropped.
    loss: u64,
}

#[derive(Default)]
pub(super) struct Network(Arc<Mutex<Vec<Port>>>);

impl Network {
    /// Returns the listen and advertise addresses of a node, which stay the same across restarts.
    pub(super) fn addresses(&self, node: usize) -> (SocketAddr, SocketAddr) {
        let mut ports = self.0.lock().unwrap();
        while ports.len() <= node {
            let public = UdpSocket::bind("127.0.0.1:0").unwrap();
            let listen = UdpSocket::bind("127.0.0.1:0")
                .unwrap()
                .local_addr()
                .unwrap();
            if ports
                .iter()
                .any(|port| [listen, public.local_addr().unwrap()].contains(&port.listen))
            {
                continue;
            }
            self.relay(ports.len(), public.try_clone().unwrap());
            ports.push(Port {
                listen,
                public,
                is_isolated: false,
                loss: 0,
            });
        }
        (ports[node].listen, ports[node].public.local_addr().unwrap())
    }

    pub(super) fn isolate(&self, nodes: &[usize]) {
        for (node, port) in self.0.lock().unwrap().iter_mut().enumerate() {
            port.is_isolated = nodes.contains(&node);
        }
    }

    pub(super) fn set_loss(&self, node: usize, percent: u64) {
        self.0.lock().unwrap()[node].loss = percent;
    }

    fn relay(&self, node: usize, socket: UdpSocket) {
        let ports = Arc::downgrade(&self.0);
        socket
            .set_read_timeout(Some(Duration::from_secs(1)))
            .unwrap();
        std::thread::spawn(move || {
            let mut random = crate::support::Seeded::new();
            let mut packet = vec![0; 65_536];
            loop {
                let received = socket.recv_from(&mut packet);
                let Some(ports) = ports.upgrade() else { return };
                let ports = ports.lock().unwrap();
                if let Ok((length, from)) = received
                    && let Some(sender) = ports.iter().find(|port| port.listen == from)
                    && sender.is_isolated == ports[node].is_isolated
                    && random.below(100) >= ports[node].loss
                {
                    // The receiver may be down.
                    let _ = sender.public.send_to(&packet[..length], ports[node].listen);
                }
            }
        });
    }
}
