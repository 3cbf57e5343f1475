//! TLS settings and the login. Their files are read for each new connection.

use std::path::{Path, PathBuf};
use std::{env, fmt, fs};

use crate::{Error, Result};

/// How a client secures its connections and logs in.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// Turns TLS on, which needs the feature `tls`. Default: on if `APEX_TLS` or a variable of
    /// [`Tls`] is set.
    pub tls: Option<Tls>,
    /// Keeps TLS off, whatever the environment says.
    pub disable_tls: bool,
    /// It needs a password. Default: `APEX_USER`, or `default`.
    pub user: Option<String>,
    /// Default: the content of `password_file`, or `APEX_PASSWORD`.
    pub password: Option<Secret>,
    /// Read for each new connection, without a BOM and final line ends.
    /// Default: `APEX_PASSWORD_FILE`.
    pub password_file: Option<PathBuf>,
    /// Ignores the `APEX_` variables.
    pub ignore_environment: bool,
}

/// Files in PEM form. They are read for each new connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tls {
    /// The authorities that sign the nodes' certificates. Default: `APEX_TLS_CA`, or the system's.
    pub ca_file: Option<PathBuf>,
    /// A client certificate, which can log in without a password. Default: `APEX_TLS_CERT`.
    pub cert_file: Option<PathBuf>,
    /// Its key. Default: `APEX_TLS_KEY`.
    pub key_file: Option<PathBuf>,
    /// The name in every node's certificate. Default: `APEX_TLS_SERVER_NAME`, or the dialled host.
    pub server_name: Option<String>,
}

/// Text that `Debug` does not show. Make it with `into()`.
#[derive(Clone)]
pub struct Secret(Vec<u8>);

impl<T: Into<Vec<u8>>> From<T> for Secret {
    fn from(text: T) -> Self {
        Self(text.into())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl Access {
    /// Fills in what the `APEX_` variables say. Afterwards `tls` is `None` if it is off.
    pub(crate) fn with_environment(mut self) -> Result<Self> {
        let is_read = !self.ignore_environment;
        let variable = |name: &str| env::var_os(name).filter(|it| is_read && !it.is_empty());
        let path = |name: &str| variable(name).map(PathBuf::from);
        let text = |name: &str| variable(name).map(|it| it.to_string_lossy().into_owned());
        self.user = self.user.filter(|it| !it.is_empty()).or_else(|| text("APEX_USER"));
        self.password.take_if(|it| it.0.is_empty());
        if self.password.is_some() && self.password_file.is_some() {
            return Err(Error::bad_argument("give password or password_file, not both"));
        } else if self.password.is_none() && self.password_file.is_none() {
            self.password = variable("APEX_PASSWORD").map(|it| it.into_encoded_bytes().into());
            self.password_file = path("APEX_PASSWORD_FILE");
        }
        if let (Some(user), None, None) = (&self.user, &self.password, &self.password_file) {
            let how = "give a password file, or set APEX_PASSWORD_FILE or APEX_PASSWORD";
            return Err(Error::bad_argument(format!("the user {user} has no password; {how}")));
        }
        match (self.disable_tls, &self.tls) {
            (true, None) => return Ok(self),
            (true, _) => return Err(Error::bad_argument("give tls or disable_tls, not both")),
            _ => {}
        }
        let mut tls = self.tls.clone().unwrap_or_default();
        tls.ca_file = tls.ca_file.or_else(|| path("APEX_TLS_CA"));
        tls.server_name = tls.server_name.or_else(|| text("APEX_TLS_SERVER_NAME"));
        if tls.cert_file.is_none() && tls.key_file.is_none() {
            (tls.cert_file, tls.key_file) = (path("APEX_TLS_CERT"), path("APEX_TLS_KEY"));
        }
        if tls.cert_file.is_some() != tls.key_file.is_some() {
            let message = "a client certificate and its key go together; give both files";
            return Err(Error::bad_argument(message));
        }
        let is_on = |it: String| !matches!(it.to_lowercase().as_str(), "0" | "off" | "false");
        if self.tls.is_some() || tls != Tls::default() || text("APEX_TLS").is_some_and(is_on) {
            self.tls = Some(tls);
        }
        if self.tls.is_some() && !cfg!(feature = "tls") {
            let message =
                "the options or the environment ask for TLS; build apex-kv with the feature `tls`";
            return Err(Error::bad_argument(message));
        }
        Ok(self)
    }

    /// The user and the password, or `None` without a password.
    pub(crate) fn login(&self) -> Result<Option<[Vec<u8>; 2]>> {
        let user = self.user.as_deref().unwrap_or("default").into();
        let Some(path) = &self.password_file else {
            return Ok(self.password.clone().map(|password| [user, password.0]));
        };
        let mut password = read_file(path, "BAD_ARGUMENT")?;
        while password.pop_if(|last| matches!(last, b'\r' | b'\n')).is_some() {}
        if password.is_empty() {
            let message = format!("the password file {} is empty", path.display());
            return Err(Error::bad_argument(message));
        }
        if 4 * password.iter().filter(|byte| **byte == 0).count() > password.len() {
            let cause = "looks like UTF-32, or like UTF-16 without a BOM; save it as UTF-8";
            let message = format!("the password file {} {cause}", path.display());
            return Err(Error::bad_argument(message));
        }
        Ok(Some([user, password]))
    }
}

/// Removes a byte-order mark. Converts UTF-16 with one, as Windows PowerShell writes it.
fn as_utf8(content: &[u8]) -> Vec<u8> {
    let (unit_of, text): (fn([u8; 2]) -> u16, _) = match content {
        [0xff, 0xfe, text @ ..] if text.len() & 1 == 0 => (u16::from_le_bytes, text),
        [0xfe, 0xff, text @ ..] if text.len() & 1 == 0 => (u16::from_be_bytes, text),
        [0xef, 0xbb, 0xbf, text @ ..] | text => return text.to_vec(),
    };
    let units: Vec<u16> = text.as_chunks().0.iter().copied().map(unit_of).collect();
    String::from_utf16_lossy(&units).into_bytes()
}

pub(crate) fn read_file(path: &Path, code: &str) -> Result<Vec<u8>> {
    match fs::read(path) {
        Ok(content) => Ok(as_utf8(&content)),
        Err(error) => {
            Err(Error::not_applied(code, format!("{} cannot be read ({error})", path.display())))
        }
    }
}
