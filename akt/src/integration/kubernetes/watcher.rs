//! The list-and-watch loop over pods.

use std::collections::HashMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use hyper::{Method, StatusCode};

use super::pod::{Event, Pod, PodList};
use crate::base::time;
use crate::cluster::discovery::DiscoveryError;
use crate::integration::Secret;
use crate::integration::client::escape;
use crate::integration::client::http::{Http, Response, WATCH_PAUSE};
use crate::integration::provider::{self, Output, Result};

const PODS_PER_PAGE: usize = 100;

/// Addresses by pod name.
type Pods = HashMap<String, SocketAddr>;

pub(super) struct Watcher {
    pub(super) http: Http,
    /// The path of the pod collection, including the selector.
    pub(super) path: String,
    pub(super) token: Option<Secret>,
    pub(super) timeout: Duration,
    pub(super) port_name: Option<String>,
    pub(super) local: SocketAddr,
}

impl Watcher {
    pub(super) async fn run(&self, mut output: Output) -> Result<Infallible> {
        loop {
            let (pods, version) = self.list().await?;
            output.publish(pods.values().copied().collect()).await?;
            self.follow(pods, version, &mut output).await?;
        }
    }

    /// Returns all pods and the resource version of the list.
    async fn list(&self) -> Result<(Pods, String)> {
        let mut pods = Pods::new();
        let mut next = String::new();
        loop {
            let query = format!("limit={PODS_PER_PAGE}&continue={}", escape(&next));
            let response = self.get(&query, Duration::ZERO).await?;
            let page: PodList = response.success().await?.json().await?;
            for pod in page.items.iter().flatten() {
                self.update(&mut pods, pod)?;
            }
            next = page.metadata.next_page;
            if next.is_empty() {
                return Ok((pods, page.metadata.resource_version));
            }
        }
    }

    /// Publishes the changes after `version`. Returns when the server no longer has that history.
    async fn follow(&self, mut pods: Pods, mut version: String, output: &mut Output) -> Result<()> {
        loop {
            time::sleep(WATCH_PAUSE).await;
            let query = format!(
                "watch=true&allowWatchBookmarks=true&timeoutSeconds={}&resourceVersion={}",
                self.timeout.as_secs(),
                escape(&version)
            );
            let response = self.get(&query, self.timeout).await?;
            if response.status() == StatusCode::GONE {
                return Ok(());
            }
            let mut response = response.success().await?;
            while let Some(event) = response.next_event().await? {
                let metadata = match event {
                    Event::Added(pod) | Event::Modified(pod) => {
                        self.update(&mut pods, &pod)?;
                        pod.metadata
                    }
                    Event::Deleted(pod) => {
                        pods.remove(&pod.metadata.name);
                        pod.metadata
                    }
                    Event::Bookmark { metadata } => metadata,
                    Event::Error { code, .. } if code == StatusCode::GONE => return Ok(()),
                    Event::Error { message, .. } => {
                        return Err(DiscoveryError::unavailable(message));
                    }
                };
                version = metadata.resource_version;
                output.publish(pods.values().copied().collect()).await?;
            }
        }
    }

    fn update(&self, pods: &mut Pods, pod: &Pod) -> Result<()> {
        match pod.address(self.local, self.port_name.as_deref()) {
            Some(address) => pods.insert(pod.metadata.name.clone(), address),
            None => pods.remove(&pod.metadata.name),
        };
        provider::check_count(pods.len())
    }

    async fn get(&self, query: &str, wait: Duration) -> Result<Response> {
        let token = match &self.token {
            Some(token) => Some(format!("Bearer {}", token.read().await?)),
            None => None,
        };
        let path = format!("{}&{query}", self.path);
        self.http.send(Method::GET, &path, token, None, wait).await
    }
}
