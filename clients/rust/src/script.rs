//! Lua scripts, and the requests that run them.

use crate::Result;
use crate::request::Request;
use crate::wire::{self, Answer};

/// A Lua script for `eval`. Any client can run it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    source: String,
    sha: String,
    read_only: bool,
}

impl Script {
    /// Takes the source of a script.
    pub fn new(source: impl Into<String>) -> Self {
        let source = source.into();
        let sha = sha1_smol::Sha1::from(&source).digest().to_string();
        Self { source, sha, read_only: false }
    }

    /// A form of the script that cannot write. It needs no session, and may be stale.
    #[must_use]
    pub fn read_only(self) -> Self {
        Self { read_only: true, ..self }
    }

    /// The name by which the cluster knows the script.
    pub fn sha(&self) -> &str {
        &self.sha
    }

    pub(crate) fn request<T: AsRef<[u8]>>(
        &self,
        with_source: bool,
        database: u8,
        keys: &[T],
        args: &[T],
    ) -> Result<Request> {
        let (name, body) =
            if with_source { ("EVAL", &self.source) } else { ("EVALSHA", &self.sha) };
        let (suffix, command) =
            if self.read_only { ("_RO", wire::READ_CALL) } else { ("", wire::CALL) };
        let (name, count) = (format!("{name}{suffix}"), keys.len().to_string());
        let mut words = vec![name.as_bytes(), body.as_bytes(), count.as_bytes()];
        words.extend(keys.iter().chain(args).map(AsRef::as_ref));
        let key = keys.first().map(|key| key.as_ref().to_vec());
        Ok(Request { operation: "eval", command, key, ..Request::words(database, &words)? })
    }
}

impl Answer {
    /// A script may give this error itself, after a write.
    pub(crate) fn lacks_script(&self) -> bool {
        self.revision == 0 && self.value.starts_with(b"-NOSCRIPT")
    }
}
