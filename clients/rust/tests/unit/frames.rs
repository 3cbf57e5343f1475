//! The frames of clients/conformance.

use serde_json::{Value, json};

use super::*;
use crate::request::Request;
use crate::{Command, Condition};

fn vectors(name: &str) -> Vec<Value> {
    let path = format!("{}/../conformance/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

fn unhex(hex: &Value) -> Vec<u8> {
    let digits = hex.as_str().unwrap_or_default().chars().map(|it| it.to_digit(16).unwrap() as u8);
    digits.collect::<Vec<_>>().chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect()
}

fn encode(it: &Value) -> (u8, Vec<u8>) {
    let (key, value) = (unhex(&it["key"]), unhex(&it["value"]));
    let request = match it["command"].as_str().unwrap() {
        "GET" => Request::single("", &Command::get(key)),
        "PUT" => Request::single("", &Command::put(key, value)),
        "DEL" => Request::single("", &Command::delete(key)),
        "INCREMENT" => Request::single(
            "",
            &Command::increment(key, str::from_utf8(&value).unwrap().parse().unwrap()),
        ),
        "COMPARE_AND_SWAP" => {
            let expected = it["expected"].is_string().then(|| unhex(&it["expected"]));
            Request::swap(&key, expected.as_deref(), &value)
        }
        "TRANSACTION" => {
            let put = Command::put_ttl("k", "v", Duration::from_millis(1500));
            Request::transaction("", &[Command::check("lock", Condition::Revision(7), 0)], &[put])
        }
        "HELLO" => {
            return (
                HELLO,
                hello(it["features"].as_u64().unwrap() as u32, it["client"].as_str().unwrap()),
            );
        }
        "APPEND" => Request::single("", &Command::append(key, value)),
        "CALL" => Request::words(3, &["SETBIT", "k", "7", "1"]),
        "READ_CALL" => {
            return (READ_CALL, Request::words(0, &["GETBIT", "k", "7"]).unwrap().payload);
        }
        "AUTH" => return (AUTH, strings(&[&key, &value])),
        "READ" => return (READ, unhex(&it["payload"])),
        "PING" => return (PING, vec![]),
        "METRICS" => return (METRICS, vec![]),
        "OPEN_SESSION" => return (OPEN_SESSION, vec![]),
        _ => return (CLOSE_SESSION, vec![]),
    };
    request.map(|request| (request.command, request.payload)).unwrap()
}

#[test]
fn requests_encode() {
    for it in vectors("requests") {
        let number = |name: &str| it[name].as_u64().unwrap();
        let (command, payload) = encode(&it);
        let session =
            it.get("session").map(|_| ["session", "sequence", "lowestUnacknowledged"].map(number));
        let flags = number("flags") as u8 & !FLAG_SESSION;
        let mut frame = Vec::new();
        Header { command, flags, seq: number("seq") as u32, session }.write(&payload, &mut frame);
        assert_eq!(frame, unhex(&it["frame"]), "{}", it["name"]);
    }
}

#[test]
fn the_deepest_reply_of_a_script_fits_a_small_stack() {
    let value = [b"*1\r\n".repeat(501), b"_\r\n".to_vec()].concat();
    let read = move || assert!(Answer { value, ..Answer::default() }.reply().is_ok());
    std::thread::Builder::new().stack_size(1 << 20).spawn(read).unwrap().join().unwrap();
}

fn describe(reply: Reply) -> Value {
    match reply {
        Reply::Redirect(address) => json!({ "address": address }),
        Reply::Failure { error, retry_after } => json!({
            "code": error.code(), "message": error.message(), "retryAfterMs": retry_after.as_millis(),
            "outcome": match error {
                Error::NotApplied(_) => "not-applied",
                Error::UnknownOutcome(_) => "unknown",
                Error::ResultLost(_) => "applied",
            },
        }),
        Reply::Answer(Answer { kind: REPLY_PONG, .. }) => json!({ "reply": "PONG" }),
        Reply::Answer(Answer { kind: REPLY_WELCOME, .. }) => json!({ "reply": "WELCOME" }),
        Reply::Answer(it @ Answer { kind: REPLY_METRICS, .. }) => {
            let it = it.metrics();
            json!({
                "opsGet": it.ops_get, "opsPut": it.ops_put,
                "p99GetMicros": it.p99_get_us, "p99PutMicros": it.p99_put_us,
            })
        }
        Reply::Answer(it) => {
            let status = ["OK", "VALUE", "NOT_FOUND", "CONDITION_FAILED"][usize::from(it.status)];
            let value: String = it.value.iter().map(|byte| format!("{byte:02x}")).collect();
            json!({ "status": status, "value": value, "revision": it.revision, "staleMs": it.stale_ms })
        }
    }
}

#[test]
fn replies_decode_whole_and_byte_by_byte() {
    let defaults = json!({ "revision": 0, "staleMs": 0, "outcome": "unknown" });
    for (it, piece) in vectors("replies").iter().flat_map(|it| [(it, 1), (it, 4096)]) {
        let mut decoder = Decoder::default();
        for bytes in unhex(&it["frame"]).chunks(piece) {
            assert!(decoder.next().is_none());
            decoder.feed(bytes);
        }
        let (seq, reply) = decoder.next().unwrap().unwrap();
        assert_eq!(seq, it["seq"]);
        for (name, value) in describe(reply).as_object().unwrap() {
            let expected = if it[name].is_null() { &defaults[name] } else { &it[name] };
            assert_eq!(value, expected, "{name} of {}", it["name"]);
        }
    }
}

#[test]
fn damaged_replies_do_not_panic() {
    for frame in vectors("replies").iter().map(|it| unhex(&it["frame"])) {
        for (at, damage) in
            (0..frame.len()).flat_map(|at| [0, 1, 0x31, 0x32, 0xff].map(|byte| (at, byte)))
        {
            let mut decoder = Decoder::default();
            decoder.feed(&[&frame[..at], &[damage], &frame[at + 1..]].concat());
            if let Some(Ok((_, reply))) = decoder.next() {
                assert!(at >= 4, "a wrong magic was accepted");
                if let Reply::Answer(answer) = reply {
                    let _ = Answer { command: READ, ..answer }.page();
                }
            }
        }
    }
}

#[test]
fn tag_patterns_give_the_points_of_the_corpus() {
    use crate::ring::{Ring, point_of, wyhash};
    for it in vectors("tags") {
        let [patterns, key, tag] =
            ["patterns", "key", "tag"].map(|name| it[name].as_str().unwrap());
        let ring = Ring::new(1, patterns.as_bytes());
        assert_eq!(point_of(key.as_bytes(), &ring.patterns), wyhash(tag.as_bytes()), "{key}");
    }
}

#[test]
fn the_ring_finds_the_owners_of_the_corpus() {
    for groups in [1, 2, 3, 8, 100] {
        let ring = crate::ring::Ring::new(groups, b"");
        for it in vectors("ring") {
            let key = unhex(&it["key"]);
            assert_eq!(it["wholeHash"], format!("{:016x}", crate::ring::wyhash(&key)));
            assert_eq!(it[format!("of{groups}")], ring.owner_of(crate::ring::point_of(&key, &[])));
        }
    }
}

#[test]
fn spread_prefixes_give_the_groups_of_the_corpus() {
    for it in vectors("spread") {
        let [rules, key] = ["rules", "key"].map(|name| it[name].as_str().unwrap());
        let ring = crate::ring::Ring::new(4, rules.as_bytes());
        assert_eq!(it["of4"], ring.owner_of(ring.point_of(key.as_bytes())), "{key}");
    }
}
