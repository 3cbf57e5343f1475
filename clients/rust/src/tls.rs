//! TLS between buffers, without a socket. So threads and tasks share this code.

use std::io::{Read, Write};
use std::path::Path;
use std::sync::{Arc, LazyLock};

use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore};

use crate::access::read_file;
use crate::{Error, Result, Tls};

static SYSTEM_ROOTS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    Arc::new(roots)
});

pub struct TlsStream(ClientConnection);

impl TlsStream {
    pub fn new(tls: &Tls, address: &str) -> Result<Self> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let host = host.trim_matches(['[', ']']).split('%').next().unwrap_or_default();
        let name = tls.server_name.as_deref().unwrap_or(host);
        let name = ServerName::try_from(name.to_owned())
            .map_err(|_| Error::bad_argument(format!("{name:?} is not a server name")))?;
        let mut connection =
            ClientConnection::new(Arc::new(config(tls)?), name).map_err(failure)?;
        connection.set_buffer_limit(None); // The lane bounds what is in flight.
        Ok(Self(connection))
    }

    pub fn is_shaking(&self) -> bool {
        self.0.is_handshaking()
    }

    pub fn decrypt(&mut self, mut bytes: &[u8]) -> Result<Vec<u8>> {
        let mut plain = Vec::new();
        while !bytes.is_empty() && self.0.read_tls(&mut bytes).map_err(broken)? > 0 {
            self.0.process_new_packets().map_err(failure)?;
            let _ = self.0.reader().read_to_end(&mut plain); // It ends with `WouldBlock`.
        }
        Ok(plain)
    }

    /// rustls holds `plain` back until the node is verified.
    pub fn encrypt(&mut self, plain: &[u8], output: &mut Vec<u8>) -> Result<()> {
        if !plain.is_empty() {
            self.0.writer().write_all(plain).map_err(broken)?;
        }
        while self.0.wants_write() {
            self.0.write_tls(output).map_err(broken)?;
        }
        Ok(())
    }
}

fn config(tls: &Tls) -> Result<ClientConfig> {
    let roots = match &tls.ca_file {
        None => Arc::clone(&SYSTEM_ROOTS),
        Some(path) => {
            let mut roots = RootCertStore::empty();
            if roots.add_parsable_certificates(certificates(path)?).0 == 0 {
                return Err(bad(path, "has a damaged certificate"));
            }
            Arc::new(roots)
        }
    };
    // ring has no post-quantum key exchange, but builds much faster than aws-lc-rs. A program that
    // wants another provider installs it as the process's default.
    #[allow(deprecated)]
    let ring = || Arc::new(rustls::crypto::ring::default_provider());
    let provider = CryptoProvider::get_default().map_or_else(ring, Arc::clone);
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(failure)?
        .with_root_certificates(roots);
    let (Some(cert_file), Some(key_file)) = (&tls.cert_file, &tls.key_file) else {
        return Ok(builder.with_no_client_auth());
    };
    let chain = certificates(cert_file)?;
    let pem = read_file(key_file, "BAD_CERTIFICATE")?;
    let text = String::from_utf8_lossy(&pem);
    if text.contains("-BEGIN ENCRYPTED") || text.contains("4,ENCRYPTED") {
        return Err(bad(key_file, "is encrypted; decrypt it with `openssl pkey`"));
    }
    let key = PrivateKeyDer::from_pem_slice(&pem)
        .map_err(|_| bad(key_file, "has no private key in PEM form"))?;
    builder.with_client_auth_cert(chain, key).map_err(|error| {
        bad(key_file, &format!("cannot be used with {} ({error})", cert_file.display()))
    })
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let pem = read_file(path, "BAD_CERTIFICATE")?;
    match CertificateDer::pem_slice_iter(&pem).collect::<std::result::Result<Vec<_>, _>>() {
        Ok(found) if !found.is_empty() => Ok(found),
        _ => Err(bad(path, "has no certificate in PEM form")),
    }
}

fn bad(path: &Path, cause: &str) -> Error {
    Error::not_applied("BAD_CERTIFICATE", format!("{} {cause}", path.display()))
}

fn broken(error: std::io::Error) -> Error {
    Error::not_applied("TLS_FAILED", error.to_string())
}

fn failure(error: rustls::Error) -> Error {
    let (what, advice) = match error {
        rustls::Error::InvalidCertificate(_) => {
            ("the node's certificate is not trusted", "check the authority and the server name")
        }
        rustls::Error::AlertReceived(_) => {
            ("the TLS handshake failed", "check the client's certificate")
        }
        _ => ("the TLS handshake failed", "does the node run with --tls?"),
    };
    Error::not_applied("TLS_FAILED", format!("{what} ({error}); {advice}"))
}
