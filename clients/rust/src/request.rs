//! Turns commands into the payload of a frame.

use crate::command::{Operation, check_sizes};
use crate::{Command, Error, Result, wire};

const RESP_VERSION: u8 = 3;

#[derive(Default)]
pub struct Request {
    pub operation: &'static str,
    pub command: u8,
    pub payload: Vec<u8>,
    /// It picks the lane, so calls on one key keep their order.
    pub key: Option<Vec<u8>>,
    pub stale: bool,
    /// For the flags. A CALL has its own in the payload.
    pub database: u8,
    /// Replaces the option `attempts`.
    pub attempts_max: Option<usize>,
}

impl Request {
    pub fn bare(operation: &'static str, command: u8) -> Self {
        Self { operation, command, ..Self::default() }
    }

    /// Uses the command's own frame if it has one. Those work at every feature level.
    pub fn single(operation: &'static str, it: &Command) -> Result<Self> {
        it.validate()?;
        let (operation, command, payload) = match (it.operation, it.has_options()) {
            (Operation::Get, false) => ("get", wire::GET, wire::strings(&[&it.key])),
            (Operation::Delete, false) => ("delete", wire::DEL, wire::strings(&[&it.key])),
            (Operation::Set, false) => ("put", wire::PUT, wire::strings(&[&it.key, &it.value])),
            (Operation::Increment, false) => {
                ("increment", wire::INCREMENT, wire::strings(&[&it.key, &it.value]))
            }
            (Operation::Append, false) => {
                ("append", wire::APPEND, wire::strings(&[&it.key, &it.value]))
            }
            _ => return Self::transaction(operation, &[], std::slice::from_ref(it)),
        };
        Ok(Self { payload, key: Some(it.key.to_vec()), ..Self::bare(operation, command) })
    }

    pub fn swap(key: &[u8], expected: Option<&[u8]>, value: &[u8]) -> Result<Self> {
        check_sizes(key, [expected.unwrap_or_default(), value])?;
        let bare = Self::bare("compare_and_swap", wire::COMPARE_AND_SWAP);
        let payload = wire::swap(key, expected, value);
        Ok(Self { payload, key: Some(key.to_vec()), ..bare })
    }

    pub fn transaction(
        operation: &'static str,
        checks: &[Command],
        commands: &[Command],
    ) -> Result<Self> {
        if checks.is_empty() && commands.is_empty() {
            return Err(Error::bad_argument("a transaction needs a condition or a command"));
        }
        let mut payload =
            [checks.len() as u32, commands.len() as u32].map(u32::to_be_bytes).concat();
        let mut steps = checks.iter().chain(commands);
        for step in steps.clone() {
            step.validate()?;
            step.write(&mut payload);
        }
        check_payload(&payload)?;
        let key = steps.find(|step| step.has_key()).map(|step| step.key.to_vec());
        let command =
            if commands.iter().any(Command::writes) { wire::TRANSACTION } else { wire::READ };
        Ok(Self { payload, key, ..Self::bare(operation, command) })
    }

    pub fn words(database: u8, words: &[impl AsRef<[u8]>]) -> Result<Self> {
        Self::commands(database, &[words])
    }

    pub fn commands<T: AsRef<[u8]>>(database: u8, commands: &[impl AsRef<[T]>]) -> Result<Self> {
        // No conditions, and no rights.
        let mut payload = [0, commands.len() as u32, 0].map(u32::to_be_bytes).concat();
        for words in commands.iter().map(AsRef::as_ref) {
            if words.is_empty() {
                return Err(Error::bad_argument("a command needs at least its name"));
            }
            payload.extend([database, RESP_VERSION, 0, 0]);
            payload.extend((words.len() as u32).to_be_bytes());
            for word in words {
                check_sizes(&[], [word.as_ref(), &[]])?;
                wire::put_strings(&mut payload, &[word.as_ref()]);
            }
        }
        check_payload(&payload)?;
        // Most commands have their key there.
        let key = commands.first().and_then(|words| words.as_ref().get(1));
        let key = key.map(|key| key.as_ref().to_vec());
        Ok(Self { payload, key, ..Self::bare("call", wire::CALL) })
    }

    pub fn writes(&self) -> bool {
        !self.stale && wire::writes(self.command)
    }
}

fn check_payload(payload: &[u8]) -> Result<()> {
    if payload.len() > wire::TRANSACTION_BYTES_MAX {
        let message = "the request exceeds 528 MiB; split it";
        return Err(Error::not_applied("TRANSACTION_TOO_LARGE", message));
    }
    Ok(())
}

pub fn fnv1a(key: &[u8]) -> u32 {
    key.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}
