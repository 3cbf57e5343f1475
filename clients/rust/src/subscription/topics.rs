//! The feed of a subscription: messages, with a gap between connections.

use std::collections::VecDeque;

use super::{Feed, resp};
use crate::{Error, Result};

/// What a subscription yields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// A published message.
    Message(Message),
    /// Messages may have been missed. The subscription works again, so read what they announce.
    Gap {
        /// Why the connection ended.
        reason: String,
    },
}

/// A published message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// Where it was published.
    pub channel: String,
    /// The pattern that matched. `None` for a subscribed channel.
    pub pattern: Option<String>,
    /// What was published.
    pub data: Vec<u8>,
}

pub struct TopicFeed {
    request: Vec<u8>,
    count: usize,
    unconfirmed: usize,
    gap: Option<String>,
}

impl TopicFeed {
    pub fn new<T: AsRef<[u8]>>(channels: &[T], patterns: &[T]) -> Result<Self> {
        let mut request = Vec::new();
        for (name, names) in [("SUBSCRIBE", channels), ("PSUBSCRIBE", patterns)] {
            let words = [name.as_bytes()].into_iter().chain(names.iter().map(AsRef::as_ref));
            if !names.is_empty() {
                resp::write(&mut request, &words.collect::<Vec<_>>());
            }
        }
        if request.is_empty() {
            return Err(Error::bad_argument("give at least one channel or pattern"));
        }
        Ok(Self { request, count: channels.len() + patterns.len(), unconfirmed: 0, gap: None })
    }
}

impl Feed<Delivery> for TopicFeed {
    fn noun(&self) -> &'static str {
        "subscription"
    }

    fn has_progress(&self) -> bool {
        false
    }

    fn begin(&mut self, out: &mut Vec<u8>) {
        self.unconfirmed = self.count;
        out.extend_from_slice(&self.request);
    }

    fn pushed(&mut self, push: &resp::Value<'_>, items: &mut VecDeque<Delivery>) -> Result<bool> {
        match (self.unconfirmed, push.leaves.as_slice()) {
            (0, [b"message" | b"pmessage", pattern @ .., channel, data]) => {
                let (channel, pattern) =
                    (resp::text(channel), pattern.first().map(|it| resp::text(it)));
                items.push_back(Delivery::Message(Message {
                    channel,
                    pattern,
                    data: data.to_vec(),
                }));
            }
            (0, _) => {
                return Err(Error::not_applied("UNAVAILABLE", "the node ended the subscription"));
            }
            (left, [b"subscribe" | b"psubscribe", ..]) => {
                self.unconfirmed = left - 1;
                items
                    .extend(self.gap.take_if(|_| left == 1).map(|reason| Delivery::Gap { reason }));
            }
            _ => {}
        }
        Ok(self.unconfirmed == 0)
    }

    fn lost(&mut self, reason: String) {
        self.gap = Some(reason);
    }
}
