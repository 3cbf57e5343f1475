//! Tries the addresses of a name in turn. The node that accepts may be silent or without a
//! quorum, so each dial starts with another address.

use std::collections::VecDeque;
use std::io;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::Mutex;
use std::time::Duration;

use crate::pool::lock;

const FIRSTS_MAX: usize = 256;
const SHARES_MAX: usize = 4;

pub struct Dialer {
    timeout: Duration,
    /// The addresses that dials started with, oldest first.
    firsts: Mutex<VecDeque<SocketAddr>>,
}

impl Dialer {
    pub fn new(timeout: Duration) -> Self {
        Self { timeout, firsts: Mutex::default() }
    }

    pub fn connect(&self, address: impl ToSocketAddrs) -> io::Result<TcpStream> {
        let (targets, timeout) = self.plan(address.to_socket_addrs()?.collect());
        let attempt = |result: io::Result<_>, target| {
            result.or_else(|_| TcpStream::connect_timeout(target, timeout))
        };
        targets.iter().fold(Err(no_address()), attempt)
    }

    #[cfg(feature = "tokio")]
    pub async fn connect_async(
        &self,
        address: impl tokio::net::ToSocketAddrs,
    ) -> io::Result<tokio::net::TcpStream> {
        let (targets, timeout) = self.plan(tokio::net::lookup_host(address).await?.collect());
        let mut failure = no_address();
        for target in targets {
            match tokio::time::timeout(timeout, tokio::net::TcpStream::connect(target)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => failure = error,
                Err(elapsed) => failure = elapsed.into(),
            }
        }
        Err(failure)
    }

    /// The order of the attempts, and the timeout of each.
    fn plan(&self, mut targets: Vec<SocketAddr>) -> (Vec<SocketAddr>, Duration) {
        let mut firsts = lock(&self.firsts);
        targets.sort_by_key(|target| firsts.iter().rposition(|first| first == target));
        if let [first, _, ..] = targets[..] {
            if firsts.len() == FIRSTS_MAX {
                firsts.pop_front();
            }
            firsts.push_back(first);
        }
        let shares = targets.len().clamp(1, SHARES_MAX) as u32;
        (targets, self.timeout / shares)
    }
}

fn no_address() -> io::Error {
    io::Error::other("the name has no address")
}

#[cfg(test)]
#[path = "../tests/unit/dial.rs"]
mod tests;
