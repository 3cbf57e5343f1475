//! The driver of clients/conformance/README.md. Usage: driver [--async]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, io, thread};

use apex_kv::{
    Access, Change, Command, Condition, Delivery, Error, Event, Holder, Hook, Item, LeaseOptions,
    Options, Range, Reply, Result, Row, Script, Status, Target, Tls, Transaction, Ttl, Watched,
};
use serde_json::{Value, json};

type Events = Arc<Mutex<Vec<Value>>>;

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn unhex(value: &Value) -> Vec<u8> {
    let hex = text(value);
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn hex(bytes: Vec<u8>) -> String {
    let digits = bytes.into_iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)])).collect()
}

fn millis(value: &Value) -> Option<Duration> {
    value.as_u64().map(Duration::from_millis)
}

fn outcome(result: Result<Value>) -> Value {
    let error = match result {
        Ok(result) => return json!({ "result": result }),
        Err(error) => error,
    };
    let outcome = match error {
        Error::NotApplied(_) => "not-applied",
        Error::UnknownOutcome(_) => "unknown",
        Error::ResultLost(_) => "applied",
    };
    json!({ "error": { "code": error.code(), "outcome": outcome, "message": error.message() } })
}

fn print(id: &Value, mut reply: Value) {
    reply["id"] = id.clone();
    println!("{reply}");
}

fn event(event: Event<'_>) -> Value {
    match event {
        Event::Connect { address } => json!({ "kind": "connect", "address": address }),
        Event::Disconnect { address, .. } => json!({ "kind": "disconnect", "address": address }),
        Event::Redirect { address } => json!({ "kind": "redirect", "address": address }),
        Event::Retry { code, .. } => json!({ "kind": "retry", "code": code }),
        Event::Call { attempts, code: None, .. } => json!({ "kind": "call", "attempts": attempts }),
        Event::Call { attempts, code, .. } => {
            json!({ "kind": "call", "attempts": attempts, "code": code })
        }
        _ => json!({ "kind": "session" }),
    }
}

fn options(given: &Value, events: Events) -> Options {
    let default = Options::default();
    let count = |name: &str| given[name].as_u64().map(|count| count as usize);
    Options {
        timeout: millis(&given["timeoutMs"]).unwrap_or(default.timeout),
        connect_timeout: millis(&given["connectTimeoutMs"]).unwrap_or(default.connect_timeout),
        stall_timeout: millis(&given["stallTimeoutMs"]).unwrap_or(default.stall_timeout),
        attempts: count("attempts").unwrap_or(default.attempts),
        backoff_min: millis(&given["backoffMinMs"]).unwrap_or(default.backoff_min),
        backoff_max: millis(&given["backoffMaxMs"]).unwrap_or(default.backoff_max),
        sessions: given["sessions"].as_bool().unwrap_or(default.sessions),
        redirects: given["redirects"].as_bool().unwrap_or(default.redirects),
        ordered: given["ordered"].as_bool().unwrap_or(default.ordered),
        pool_size: count("poolSize").unwrap_or(default.pool_size),
        pending_max: count("pendingMax").unwrap_or(default.pending_max),
        on_event: Some(Hook::new(move |it| events.lock().unwrap().push(event(it)))),
    }
}

fn access(given: &Value) -> Access {
    let tls = &given["tls"];
    let files = Tls {
        ca_file: tls["caFile"].as_str().map(Into::into),
        cert_file: tls["certFile"].as_str().map(Into::into),
        key_file: tls["keyFile"].as_str().map(Into::into),
        server_name: tls["serverName"].as_str().map(Into::into),
    };
    Access {
        tls: (tls.is_object() || *tls == true).then_some(files),
        disable_tls: *tls == false,
        user: given["user"].as_str().map(Into::into),
        password: given["password"].as_str().map(Into::into),
        password_file: given["passwordFile"].as_str().map(Into::into),
        ignore_environment: given["environment"] == false,
    }
}

fn delivered(delivery: Delivery) -> Value {
    let Delivery::Message(it) = delivery else { return json!("gap") };
    json!({ "channel": it.channel, "pattern": it.pattern, "data": hex(it.data) })
}

fn condition(given: &Value) -> Condition {
    match text(&given["is"]) {
        "absent" => Condition::Absent,
        "present" => Condition::Present,
        "value" => Condition::Equals(unhex(&given["value"])),
        _ => Condition::Revision(given["revision"].as_u64().unwrap()),
    }
}

fn command(given: &Value) -> Command {
    let key = unhex(&given["key"]);
    match (text(&given["op"]), millis(&given["ttlMs"])) {
        ("get", _) => Command::get(key),
        ("delete", _) => Command::delete(key),
        ("increment", _) => Command::increment(key, text(&given["by"]).parse().unwrap()),
        (_, Some(ttl)) => Command::put_ttl(key, unhex(&given["value"]), ttl),
        (_, None) => Command::put(key, unhex(&given["value"])),
    }
}

/// Each client's conditions from its last call of `unchanged`, by its name.
static UNCHANGED: Mutex<BTreeMap<String, Transaction>> = Mutex::new(BTreeMap::new());

fn transaction(line: &Value) -> Transaction {
    let kept = || UNCHANGED.lock().unwrap()[text(&line["client"])].clone();
    let first = if line["ifUnchanged"] == true { kept() } else { Transaction::new() };
    let when = |it: Transaction, given: &Value| it.when(unhex(&given["key"]), condition(given));
    let conditions = list(&line["conditions"]).fold(first, when);
    list(&line["commands"]).map(command).fold(conditions, Transaction::then)
}

fn describe(reply: Reply) -> Value {
    let all = |items: Vec<Reply>| items.into_iter().map(describe).collect::<Value>();
    match reply {
        Reply::Status(text) | Reply::Verbatim(text) => json!(text),
        Reply::Bytes(bytes) => json!({ "bytes": hex(bytes) }),
        Reply::Integer(number) => json!({ "integer": number.to_string() }),
        Reply::BigNumber(number) => json!({ "integer": number }),
        Reply::Double(number) if number.is_finite() => json!(number),
        Reply::Double(number) => json!({ "double": number.to_string().to_lowercase() }),
        Reply::Boolean(truth) => json!(truth),
        Reply::Array(items) => all(items),
        Reply::Set(items) => json!({ "set": all(items) }),
        Reply::Map(pairs) => {
            json!({ "map": pairs.into_iter().map(|(key, value)| all(vec![key, value])).collect::<Value>() })
        }
        Reply::Error(error) => json!({ "error": error.message() }),
        _ => Value::Null,
    }
}

fn piped((call, row): (&Value, Result<Row>)) -> Value {
    outcome(row.and_then(|row| match text(&call["op"]) {
        "delete" => Ok(json!(row.status == Status::Ok)),
        _ => Ok(json!(row.into_text()?)),
    }))
}

fn target(line: &Value) -> Target {
    let it =
        line.get("prefix").map_or(Target::key(unhex(&line["key"])), |it| Target::prefix(unhex(it)));
    if line["values"] == false { it.without_values() } else { it }.after(text(&line["cursor"]))
}

fn watched(item: Watched) -> Value {
    let Watched::Update(update) = item else { return json!("gap") };
    let change = |it: Change| {
        let kind = format!("{:?}", it.kind).to_lowercase();
        json!({ "kind": kind, "key": hex(it.key), "value": it.value.map(hex), "revision": it.revision, "type": it.type_name })
    };
    json!({ "changes": update.changes.into_iter().map(change).collect::<Value>(), "cursor": update.cursor })
}

fn range(given: &Value) -> Range {
    let [from, after, to, before] =
        ["from", "after", "to", "before"].map(|it| given.get(it).map(unhex));
    let [reverse, keys_only, with_count] =
        ["reverse", "keysOnly", "withCount"].map(|it| given[it] == true);
    let all = Range::prefix(unhex(&given["prefix"]));
    let limit = given["limit"].as_u64().map_or(all.limit, |it| it as u32);
    Range { from, after, to, before, reverse, limit, keys_only, with_count, ..all }
}

fn item(it: Item) -> Value {
    json!({ "key": hex(it.key), "value": it.value.map(hex), "revision": it.revision, "type": it.type_name })
}

fn holder(it: Option<Holder>) -> Value {
    json!(it.map(|it| json!({ "token": it.token, "value": hex(it.value) })))
}

/// One value for each client.
struct Kept<T>(Mutex<BTreeMap<String, T>>);

impl<T> Kept<T> {
    const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    fn put(&self, name: &str, value: T) -> Value {
        let old = self.0.lock().unwrap().insert(name.into(), value);
        drop(old);
        Value::Null
    }

    fn take(&self, name: &str) -> Option<T> {
        self.0.lock().unwrap().remove(name)
    }
}

impl<T> Kept<Arc<T>> {
    fn get(&self, name: &str) -> Arc<T> {
        Arc::clone(&self.0.lock().unwrap()[name])
    }
}

macro_rules! perform {
    ($module:ident, $client:ident, $subscription:ident, $mirror:ident, $lease:ident, $observer:ident $(, $async:tt, $await:tt)?) => { mod $module {
        use apex_kv::{$client, $lease, $mirror, $observer, $subscription};

        use super::*;

        static CLIENTS: Mutex<BTreeMap<String, ($client, Events)>> = Mutex::new(BTreeMap::new());
        static SUBSCRIPTIONS: Kept<$subscription> = Kept::new();
        static WATCHES: Kept<$subscription<Watched>> = Kept::new();
        static MIRRORS: Kept<Arc<$mirror>> = Kept::new();
        static LEASES: Kept<Arc<$lease>> = Kept::new();
        static OBSERVERS: Kept<$observer> = Kept::new();

        /// The ops on watches, mirrors and ranges.
        $($async)? fn follow(client: &$client, line: &Value) -> Result<Value> {
            let name = text(&line["client"]);
            Ok(match text(&line["op"]) {
                "watch" => WATCHES.put(name, client.watch(target(line))$(.$await)??),
                "update" => {
                    let mut watch = WATCHES.take(name).unwrap();
                    let item = watch.receive()$(.$await)?;
                    WATCHES.put(name, watch);
                    watched(item?)
                }
                "unwatch" => json!(drop(WATCHES.take(name))),
                "mirror" => MIRRORS.put(name, Arc::new(client.mirror(unhex(&line["prefix"]))$(.$await)??)),
                "mirrored" => {
                    let mirror = MIRRORS.get(name);
                    let stale_ms = mirror.staleness().as_secs_f64() * 1000.0;
                    let entries = mirror.read(BTreeMap::clone).into_iter().map(|(key, it)| (hex(key), hex(it.value)));
                    let error = mirror.error().map(|it| it.code().to_owned());
                    json!({ "entries": entries.collect::<Value>(), "staleMs": stale_ms, "error": error })
                }
                "mirrorGet" => json!(MIRRORS.get(name).get(unhex(&line["key"]))
                    .map(|it| json!({ "value": hex(it.value), "revision": it.revision }))),
                "changed" => json!(MIRRORS.get(name).changed()$(.$await)?),
                "unmirror" => json!(drop(MIRRORS.take(name))),
                "range" => {
                    let (mut pages, mut rest) = (Vec::new(), Some(range(&line["range"])));
                    while let Some(range) = rest {
                        let page = client.range(&range)$(.$await)??;
                        let items: Value = page.items.into_iter().map(item).collect();
                        pages.push(json!({ "items": items, "count": page.count, "cursor": page.cursor }));
                        rest = page.next;
                    }
                    json!(pages)
                }
                _ => hold(client, line)$(.$await)??,
            })
        }

        /// The ops on leases.
        $($async)? fn hold(client: &$client, line: &Value) -> Result<Value> {
            let (name, key, value) = (text(&line["client"]), unhex(&line["key"]), unhex(&line["value"]));
            let ttl = millis(&line["ttlMs"]).unwrap_or(LeaseOptions::default().ttl);
            let options = LeaseOptions { ttl, value: value.clone() };
            let words = |it: &Value| list(&it["words"]).map(unhex).collect::<Vec<_>>();
            Ok(match text(&line["op"]) {
                "lock" => {
                    let lease = match millis(&line["waitMs"]) {
                        Some(wait) => client.try_lock(key, &options, wait)$(.$await)??,
                        None => Some(client.lock(key, &options)$(.$await)??),
                    };
                    let Some(lease) = lease else { return Ok(Value::Null) };
                    LEASES.put(name, Arc::new(lease));
                    json!(LEASES.get(name).token())
                }
                "lease" => {
                    LEASES.put(name, Arc::new(client.lease(unhex(&line["prefix"]), &options)$(.$await)??));
                    json!(String::from_utf8_lossy(LEASES.get(name).name()))
                }
                "held" => json!(LEASES.get(name).check().is_ok()),
                "regained" => json!(LEASES.get(name).regained()$(.$await)?),
                "ended" => return Err(LEASES.get(name).ended()$(.$await)?),
                "release" => json!(LEASES.get(name).release()$(.$await)??),
                "guardedPut" => json!(LEASES.get(name).put(key, value)$(.$await)??),
                "attach" => json!(LEASES.get(name).attach(key, value)$(.$await)??),
                "setValue" => json!(LEASES.get(name).set_value(value)$(.$await)??),
                "guardedCall" => describe(LEASES.get(name).call(&words(line))$(.$await)??),
                "guardedAll" => {
                    let commands: Vec<_> = list(&line["calls"]).map(words).collect();
                    let commands: Vec<_> = commands.iter().map(Vec::as_slice).collect();
                    describe(Reply::Array(LEASES.get(name).call_all(&commands)$(.$await)??))
                }
                "holder" => holder(client.holder(key)$(.$await)??),
                "observe" => {
                    let mut observer = OBSERVERS.take(name).unwrap_or_else(|| client.observe(key));
                    let found = observer.receive()$(.$await)?;
                    OBSERVERS.put(name, observer);
                    holder(found?)
                }
                op => panic!("unknown op {op}"),
            })
        }

        pub $($async)? fn perform(line: &Value) -> Result<Value> {
            let name = text(&line["client"]);
            if line["op"] == "open" {
                let addresses = list(&line["addresses"]).map(text).collect::<Vec<_>>().join(",");
                let events = Events::default();
                let given = &line["options"];
                let client = <$client>::with_access(&addresses, options(given, events.clone()), access(given))?;
                let client = client.with_db(line["options"]["db"].as_u64().unwrap_or(0) as u8)?;
                CLIENTS.lock().unwrap().insert(name.into(), (client, events));
                return Ok(Value::Null);
            }
            let (client, events) = CLIENTS.lock().unwrap()[name].clone();
            let client = if line["stale"] == true { client.stale() } else { client };
            let client = millis(&line["timeoutMs"]).map(|it| client.with_timeout(it)).unwrap_or(client);
            let (key, value, ttl) = (unhex(&line["key"]), unhex(&line["value"]), millis(&line["ttlMs"]));
            Ok(match text(&line["op"]) {
                "events" => json!(*events.lock().unwrap()),
                "close" => json!(client.close()$(.$await)?),
                "ping" => json!(client.ping()$(.$await)??),
                "count" => json!(client.count()$(.$await)??),
                "get" => json!(client.get(key)$(.$await)??),
                "getBytes" => json!(client.get_bytes(key)$(.$await)??.map(hex)),
                "getEntry" => json!(client.get_entry(key)$(.$await)??
                    .map(|it| json!({ "value": hex(it.value), "revision": it.revision }))),
                "call" => {
                    let words: Vec<_> = list(&line["words"]).map(unhex).collect();
                    describe(client.call(&words)$(.$await)??)
                }
                "eval" => {
                    let script = Script::new(text(&line["source"]));
                    let script = if line["readOnly"] == true { script.read_only() } else { script };
                    let [keys, args] = ["keys", "words"].map(|it| list(&line[it]).map(unhex).collect::<Vec<_>>());
                    describe(client.eval(&script, &keys, &args)$(.$await)??)
                }
                "publish" => json!(client.publish(key, value)$(.$await)??),
                "subscribe" => {
                    let [channels, patterns] =
                        ["channels", "patterns"].map(|it| list(&line[it]).map(text).collect::<Vec<_>>());
                    SUBSCRIPTIONS.put(name, client.subscribe(&channels, &patterns)$(.$await)??)
                }
                "receive" => {
                    let mut subscription = SUBSCRIPTIONS.take(name).unwrap();
                    let delivery = subscription.receive()$(.$await)?;
                    SUBSCRIPTIONS.put(name, subscription);
                    delivered(delivery?)
                }
                "unsubscribe" => json!(drop(SUBSCRIPTIONS.take(name))),
                "getMany" => {
                    let keys: Vec<_> = list(&line["keys"]).map(unhex).collect();
                    json!(client.get_many(&keys)$(.$await)??)
                }
                "put" => match ttl {
                    Some(ttl) => client.put_ttl(key, value, ttl)$(.$await)?,
                    None => client.put(key, value)$(.$await)?,
                }.map(|_| Value::Null)?,
                "putIf" => json!(client.put_if(key, value, condition(&line["condition"]), ttl)$(.$await)??),
                "delete" => json!(client.delete(key)$(.$await)??),
                "deleteIf" => json!(client.delete_if(key, condition(&line["condition"]))$(.$await)??),
                "compareAndSwap" => {
                    let expected = line["expected"].is_string().then(|| unhex(&line["expected"]));
                    json!(client.compare_and_swap(key, expected.as_deref(), value)$(.$await)??)
                }
                "increment" => {
                    let by = text(&line["by"]).parse().unwrap();
                    json!(client.increment(key, by)$(.$await)??.to_string())
                }
                "incrementFloat" => json!(client.increment_float(key, line["by"].as_f64().unwrap())$(.$await)??),
                "append" => json!(client.append(key, value)$(.$await)??),
                "expire" => json!(client.expire(key, ttl.unwrap())$(.$await)??),
                "persist" => json!(client.persist(key)$(.$await)??),
                "ttl" => json!(client.ttl(key)$(.$await)??.map(|ttl| match ttl {
                    Ttl::Never => -1,
                    Ttl::After(left) => left.as_millis() as i64,
                })),
                "metrics" => {
                    let it = client.metrics()$(.$await)??;
                    json!({
                        "ops_get": it.ops_get, "ops_put": it.ops_put,
                        "p99_get_us": it.p99_get_us, "p99_put_us": it.p99_put_us,
                    })
                }
                "scan" => {
                    let pattern = line.get("pattern").map_or(b"*".to_vec(), unhex);
                    let (mut scan, mut keys) = (client.scan(unhex(&line["prefix"]), pattern), Vec::new());
                    while let Some(key) = scan.next()$(.$await)?.transpose()? {
                        keys.push(hex(key));
                    }
                    json!(keys)
                }
                "pipeline" => {
                    let commands: Vec<_> = list(&line["calls"]).map(command).collect();
                    let rows = client.pipeline(&commands)$(.$await)?;
                    list(&line["calls"]).zip(rows).map(piped).collect()
                }
                "unchanged" => {
                    let keys: Vec<_> = list(&line["keys"]).map(unhex).collect();
                    let conditions = client.unchanged(&keys)$(.$await)??;
                    UNCHANGED.lock().unwrap().insert(text(&line["client"]).into(), conditions);
                    Value::Null
                }
                "transaction" => {
                    let done = client.transaction(&transaction(line))$(.$await)??;
                    let values: Vec<_> = done.rows.into_iter().map(|row| row.ok()?.value.map(hex)).collect();
                    json!({ "succeeded": done.succeeded, "values": values })
                }
                _ => follow(&client, line)$(.$await)??,
            })
        }
    } };
}

perform!(blocking, ApexClient, Subscription, Mirror, Lease, Observer);
perform!(
    asynchronous,
    AsyncApexClient,
    AsyncSubscription,
    AsyncMirror,
    AsyncLease,
    AsyncObserver,
    async,
    await
);

fn lines() -> impl Iterator<Item = Value> {
    io::stdin().lines().map(|line| serde_json::from_str(&line.unwrap()).unwrap())
}

fn run_threads() {
    for line in lines() {
        thread::spawn(move || {
            let result =
                if line["op"] == "cancel" { Ok(json!(false)) } else { blocking::perform(&line) };
            print(&line["id"], outcome(result));
        });
    }
}

fn run_tasks() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let handle = runtime.handle().clone();
    thread::spawn(move || runtime.block_on(std::future::pending::<()>()));
    let mut tasks = BTreeMap::<_, tokio::task::AbortHandle>::new();
    for line in lines() {
        let id = line["id"].clone();
        tasks.retain(|_, task| !task.is_finished());
        if line["op"] == "cancel" {
            tasks.get(&line["target"].as_u64()).inspect(|task| task.abort());
            print(&id, json!({ "result": true }));
            continue;
        }
        let task = handle.spawn(async move { outcome(asynchronous::perform(&line).await) });
        tasks.insert(id.as_u64(), task.abort_handle());
        let dropped =
            json!({ "error": { "code": "CANCELLED", "outcome": "unknown", "message": "dropped" } });
        handle.spawn(async move { print(&id, task.await.unwrap_or(dropped)) });
    }
}

fn main() {
    if env::args().any(|argument| argument == "--async") { run_tasks() } else { run_threads() }
}
