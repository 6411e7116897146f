//! Supported message field types.
#![deny(warnings)]
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU64;
use std::time::{Duration, SystemTime};

use akt::prelude::*;

#[message]
pub struct Everything {
    pub id: uuid::Uuid,
    pub raw: bytes::Bytes,
    pub at: SystemTime,
    pub until: Option<std::time::SystemTime>,
    pub seen: Vec<SystemTime>,
    pub lasts: Duration,
    pub from: IpAddr,
    pub to: (SocketAddr, char, bool, f64),
    pub maps: HashMap<String, BTreeMap<u8, Option<i128>>>,
    pub sets: (HashSet<NonZeroU64>, BTreeSet<IpAddr>),
    pub list: VecDeque<[Result<u8, ()>; 3]>,
    pub unit: (),
}
