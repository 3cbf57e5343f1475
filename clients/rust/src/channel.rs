//! The bytes of one connection, plain or encrypted. It has no socket.

use std::borrow::Cow;

#[cfg(feature = "tls")]
use crate::tls::TlsStream;
use crate::{Access, Result};

/// A login waits for the node to hash passwords. It may take this many stall timeouts.
pub const LOGIN_STALLS: u32 = 3;

#[derive(Default)]
pub struct Channel {
    /// What the socket must send.
    pub output: Vec<u8>,
    /// How much of `output` an asynchronous socket has sent already.
    #[cfg(feature = "tokio")]
    pub sent_bytes: usize,
    /// The user and the password, until they are sent.
    pub login: Option<[Vec<u8>; 2]>,
    /// With the requests that are not yet encrypted.
    #[cfg(feature = "tls")]
    tls: Option<(TlsStream, Vec<u8>)>,
}

#[cfg_attr(not(feature = "tls"), allow(unused_variables))]
impl Channel {
    pub fn read_files(&mut self, access: &Access, address: &str) -> Result<()> {
        self.login = access.login()?;
        #[cfg(feature = "tls")]
        if let Some(tls) = &access.tls {
            self.tls = Some((TlsStream::new(tls, address)?, Vec::new()));
        }
        Ok(())
    }

    /// Requests go here, and reach `output` with `seal`.
    pub fn plain(&mut self) -> &mut Vec<u8> {
        #[cfg(feature = "tls")]
        if let Some((_, plain)) = &mut self.tls {
            return plain;
        }
        &mut self.output
    }

    pub fn seal(&mut self) -> Result<()> {
        #[cfg(feature = "tls")]
        if let Some((tls, plain)) = &mut self.tls {
            tls.encrypt(&std::mem::take(plain), &mut self.output)?;
        }
        Ok(())
    }

    pub fn unseal<'a>(&mut self, bytes: &'a [u8]) -> Result<Cow<'a, [u8]>> {
        #[cfg(feature = "tls")]
        if let Some((tls, _)) = &mut self.tls {
            return tls.decrypt(bytes).map(Cow::Owned);
        }
        Ok(Cow::Borrowed(bytes))
    }

    pub fn silence(&self) -> &'static str {
        #[cfg(feature = "tls")]
        if self.output.is_empty() && self.tls.as_ref().is_some_and(|(tls, _)| tls.is_shaking()) {
            return "no reply to the TLS handshake; does the node run with --tls?";
        }
        "no reply in time"
    }
}
