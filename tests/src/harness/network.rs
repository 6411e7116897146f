//! A loopback UDP relay that can cut nodes off and delay their packets, without root privileges.
//!
//! Each node listens on a private port and advertises a port of the relay.

use std::net::{SocketAddr, UdpSocket};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

struct Port {
    listen: SocketAddr,
    public: Arc<UdpSocket>,
    is_isolated: bool,
    /// The ports whose packets are dropped.
    blocked: Vec<SocketAddr>,
    /// Packets between two ports are delayed by the difference of their distances.
    distance: Duration,
    /// The percentage of its incoming packets that is dropped.
    loss: u64,
}

#[derive(Default)]
pub struct Network(Arc<Mutex<Vec<Port>>>);

impl Network {
    /// Returns the listen and advertise addresses of a node, which stay the same across restarts.
    pub fn addresses(&self, node: usize) -> (SocketAddr, SocketAddr) {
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
                public: Arc::new(public),
                is_isolated: false,
                blocked: Vec::new(),
                distance: Duration::ZERO,
                loss: 0,
            });
        }
        (ports[node].listen, ports[node].public.local_addr().unwrap())
    }

    pub fn isolate(&self, nodes: &[usize]) {
        for (node, port) in self.0.lock().unwrap().iter_mut().enumerate() {
            port.is_isolated = nodes.contains(&node);
        }
    }

    /// Cuts the link between two nodes.
    pub fn cut(&self, a: usize, b: usize) {
        self.addresses(a.max(b));
        let mut ports = self.0.lock().unwrap();
        for (from, to) in [(a, b), (b, a)] {
            let from = ports[from].listen;
            ports[to].blocked.push(from);
        }
    }

    pub fn restore_links(&self) {
        for port in self.0.lock().unwrap().iter_mut() {
            port.blocked.clear();
        }
    }

    pub fn set_loss(&self, node: usize, percent: u64) {
        self.0.lock().unwrap()[node].loss = percent;
    }

    pub fn set_distance(&self, node: usize, one_way: Duration) {
        self.addresses(node);
        self.0.lock().unwrap()[node].distance = one_way;
    }

    fn relay(&self, node: usize, socket: UdpSocket) {
        let ports = Arc::downgrade(&self.0);
        socket
            .set_read_timeout(Some(Duration::from_secs(1)))
            .unwrap();
        std::thread::spawn(move || {
            let mut random = crate::support::Seeded::new();
            let mut packet = vec![0; 65_536];
            let mut delayed = None;
            loop {
                let received = socket.recv_from(&mut packet);
                let Some(ports) = ports.upgrade() else { return };
                let ports = ports.lock().unwrap();
                if let Ok((length, from)) = received
                    && let Some(sender) = ports.iter().find(|port| port.listen == from)
                    && sender.is_isolated == ports[node].is_isolated
                    && !ports[node].blocked.contains(&from)
                    && random.below(100) >= ports[node].loss
                {
                    let to = ports[node].listen;
                    let delay = sender.distance.abs_diff(ports[node].distance);
                    if delay.is_zero() {
                        // The receiver may be down.
                        let _ = sender.public.send_to(&packet[..length], to);
                    } else {
                        let packet = (
                            Instant::now() + delay,
                            Arc::clone(&sender.public),
                            packet[..length].to_vec(),
                        );
                        delayed
                            .get_or_insert_with(|| delay_line(to))
                            .send(packet)
                            .unwrap();
                    }
                }
            }
        });
    }
}

/// Sends each packet from its socket when it is due.
fn delay_line(to: SocketAddr) -> Sender<(Instant, Arc<UdpSocket>, Vec<u8>)> {
    let (sender, packets) = channel::<(Instant, Arc<UdpSocket>, Vec<u8>)>();
    std::thread::spawn(move || {
        for (due, socket, packet) in packets {
            while let Some(left) = due.checked_duration_since(Instant::now()) {
                std::thread::park_timeout(left);
            }
            let _ = socket.send_to(&packet, to);
        }
    });
    sender
}
