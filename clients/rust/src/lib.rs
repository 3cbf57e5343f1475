#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![cfg_attr(
    not(test),
    deny(clippy::expect_used, clippy::indexing_slicing, clippy::panic, clippy::unwrap_used)
)]

mod api;
#[cfg(feature = "tokio")]
mod asynchronous;
mod blocking;
mod command;
mod dial;
mod error;
mod lane;
mod options;
mod pool;
mod reply;
mod request;
mod results;
mod wire;

pub use api::Scan;
#[cfg(feature = "tokio")]
pub use asynchronous::AsyncApexClient;
pub use blocking::ApexClient;
pub use command::{Command, Condition, Flag, Transaction};
pub use error::{Error, Failure, Result};
pub use options::{Event, Hook, Options};
pub use reply::Reply;
pub use results::{Entry, Metrics, Row, Status, TransactionResult, Ttl};
