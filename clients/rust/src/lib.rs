#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![cfg_attr(
    not(test),
    deny(clippy::expect_used, clippy::indexing_slicing, clippy::panic, clippy::unwrap_used)
)]

mod access;
mod api;
#[cfg(feature = "tokio")]
mod asynchronous;
mod blocking;
mod channel;
mod command;
mod dial;
mod error;
mod lane;
mod members;
mod options;
mod pool;
mod rejections;
mod reply;
mod request;
mod results;
mod route;
#[cfg(feature = "script")]
mod script;
mod subscription;
#[cfg(feature = "tls")]
mod tls;
mod wire;

pub use access::{Access, Secret, Tls};
pub use api::Scan;
#[cfg(feature = "tokio")]
pub use asynchronous::AsyncApexClient;
pub use blocking::ApexClient;
pub use command::{Command, Condition, Flag, Transaction};
pub use error::{Error, Failure, Result};
pub use options::{Event, Hook, Options};
pub use reply::Reply;
pub use results::{Entry, Metrics, Row, Status, TransactionResult, Ttl};
#[cfg(feature = "script")]
pub use script::Script;
#[cfg(feature = "tokio")]
pub use subscription::asynchronous::AsyncSubscription;
pub use subscription::blocking::Subscription;
pub use subscription::{Delivery, Message};
