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
mod background;
mod blocking;
mod channel;
mod command;
mod dial;
mod error;
mod lane;
mod lease;
mod links;
mod members;
mod mirror;
mod options;
mod pool;
mod ranges;
mod rejections;
mod reply;
mod request;
mod results;
mod ring;
mod route;
#[cfg(feature = "script")]
mod script;
mod subscription;
#[cfg(feature = "testing")]
pub mod testing;
#[cfg(feature = "tls")]
mod tls;
mod watch;
mod wire;

pub use access::{Access, Secret, Tls};
pub use api::Scan;
#[cfg(feature = "tokio")]
pub use asynchronous::{AsyncApexClient, AsyncLease, AsyncMirror, AsyncObserver};
pub use blocking::{ApexClient, Lease, Mirror, Observer};
pub use command::{Command, Condition, Flag, Transaction};
pub use error::{Error, Failure, Result};
pub use lease::locks::Holder;
pub use lease::tenure::LeaseOptions;
pub use mirror::replica::MirrorEntry;
pub use options::{Event, Hook, Options};
pub use ranges::{Item, Range, RangePage};
pub use reply::Reply;
pub use results::{Entry, Metrics, Row, Status, TransactionResult, Ttl};
#[cfg(feature = "script")]
pub use script::Script;
#[cfg(feature = "tokio")]
pub use subscription::asynchronous::{AsyncSubscription, AsyncWatch};
pub use subscription::blocking::{Subscription, Watch};
pub use subscription::topics::{Delivery, Message};
pub use watch::{Change, ChangeKind, Target, Update, Watched};
