//! Against a real node: what the corpus cannot reach through the driver.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, BufReader};
use std::path::PathBuf;
use std::process::{self, Child, Stdio};
use std::time::{Duration, UNIX_EPOCH};
use std::{fs, thread};

use apex_kv::{
    Access, ApexClient, Command, Condition, Delivery, Flag, LeaseOptions, Message, Options, Result,
    Row, Transaction,
};

struct Node {
    process: Child,
    folder: PathBuf,
    address: String,
}

impl Node {
    /// A node exits if one of its ports is taken, and then we try others.
    fn start() -> Self {
        (0..10).find_map(|_| Self::try_start()).expect("no node started")
    }

    fn try_start() -> Option<Self> {
        let random = RandomState::new().hash_one(());
        let port = 20_000 + random % 10_000;
        let folder = std::env::temp_dir().join(format!("apex-kv-rust-{random}"));
        let process = process::Command::new("../../build/kv")
            .args(["serve", &format!("--port={port}"), &format!("--wal-dir={}", folder.display())])
            .stdout(Stdio::piped())
            .spawn()
            .expect("build/kv is missing: run `npm ci` in the repository");
        let mut node = Self { process, folder, address: format!("127.0.0.1:{port}") };
        let mut log = BufReader::new(node.process.stdout.take()?);
        (&mut log)
            .lines()
            .find(|line| line.as_ref().unwrap().contains("\"node.cluster\""))?
            .ok()?;
        thread::spawn(move || io::copy(&mut log, &mut io::sink()));
        Some(node)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = (self.process.kill(), self.process.wait(), fs::remove_dir_all(&self.folder));
    }
}

/// Also shows that huge durations do not overflow.
fn patient() -> Options {
    let timeout = Duration::from_secs(120);
    Options {
        timeout,
        connect_timeout: Duration::MAX,
        stall_timeout: Duration::MAX,
        ..Options::default()
    }
}

#[cfg(feature = "tokio")]
fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

/// A node stops reading from a client that has 4 MiB of replies to fetch.
fn large_commands() -> Vec<Command> {
    (0..8)
        .flat_map(|byte| [Command::put("big", vec![byte; 2 << 20]), Command::get("big")])
        .collect()
}

#[test]
fn no_password_shows() {
    let access = Access { password: Some("hunter2".into()), ..Access::default() };
    let client = ApexClient::with_access("a:1", patient(), access.clone()).unwrap();
    let shown = format!("{access:?} {client:?}");
    assert!(shown.contains("password: Some([hidden])") && !shown.contains("hunter2"), "{shown}");
}

#[test]
fn a_receive_that_times_out_loses_no_message() {
    let node = Node::start();
    let client = ApexClient::new(&node.address, patient()).unwrap();
    let mut subscription = client.subscribe(&["c"], &[]).unwrap();
    assert_eq!(subscription.receive_timeout(Duration::ZERO), Ok(None));
    client.publish("c", "one").unwrap();
    let message = Message { channel: "c".into(), pattern: None, data: "one".into() };
    assert_eq!(subscription.next(), Some(Ok(Delivery::Message(message))));
}

fn check_large(rows: Vec<Result<Row>>) {
    let values = rows.into_iter().filter_map(|row| row.unwrap().value);
    assert!(values.eq((0..8).map(|byte| vec![byte; 2 << 20])));
}

#[test]
fn every_command_runs_in_a_transaction() {
    let node = Node::start();
    let later = UNIX_EPOCH + Duration::from_secs(4_000_000_000);
    let soon = Duration::from_secs(5);
    let (commands, expected): (Vec<_>, Vec<_>) = [
        (Command::put_until("a", "hello", later), "Ok"),
        (Command::put_keep_ttl("a", "jello"), "Ok"),
        (Command::expire_time("a"), "4000000000000"),
        (Command::expire_at("a", later - soon).only(Flag::IfLater), "ConditionFailed"),
        (Command::expire("a", soon).only(Flag::IfExpiry).only(Flag::IfEarlier), "Ok"),
        (Command::ttl("a"), "5000"),
        (Command::persist("a"), "Ok"),
        (Command::set_range("a", 1, "o"), "5"),
        (Command::append("a", "!"), "6"),
        (Command::get_range("a", 1, -2), "ollo"),
        (Command::copy("a", "b"), "Ok"),
        (Command::rename("a", "b").only(Flag::IfNew), "ConditionFailed"),
        (Command::delete("a").when(Condition::Differs("x".into())), "Ok"),
        (Command::random_key(), "b"),
        (Command::check("a", Condition::Present, 1), "ConditionFailed"),
        (Command::flush(), "Skipped"),
        (Command::length("b"), "6"),
        (Command::increment("b", 1), "NOT_AN_INTEGER"),
        (Command::increment_float("f", 1e-7), "0.0000001"),
        (Command::count(), "2"),
    ]
    .into_iter()
    .unzip();
    let transaction = commands.into_iter().fold(Transaction::new(), Transaction::then);
    let done =
        ApexClient::new(&node.address, patient()).unwrap().transaction(&transaction).unwrap();
    let seen = done.rows.into_iter().map(|row| match row {
        Ok(Row { value: Some(value), .. }) => String::from_utf8(value).unwrap(),
        Ok(row) => format!("{:?}", row.status),
        Err(error) => error.code().into(),
    });
    assert_eq!(seen.collect::<Vec<_>>(), expected);
}

#[test]
fn threads_share_a_client_that_reads_while_it_writes() {
    let node = Node::start();
    let client = ApexClient::new(&node.address, patient()).unwrap();
    thread::scope(|scope| {
        for _ in 0..16 {
            scope.spawn(|| (0..25).for_each(|_| _ = client.increment("n", 1).unwrap()));
        }
        check_large(client.pipeline(&large_commands()));
    });
    assert_eq!(client.get("n"), Ok(Some("400".into())));
}

#[test]
fn connect_names_the_address_that_failed() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let closing = thread::spawn(move || drop(listener.accept()));
    let error = ApexClient::connect(&address).unwrap_err();
    closing.join().unwrap();
    assert_eq!(error.code(), "UNAVAILABLE");
    assert!(error.message().contains("all its attempts") && error.message().contains(&address));
}

#[cfg(feature = "tokio")]
#[test]
fn tasks_share_a_client_that_reads_while_it_writes() {
    use apex_kv::AsyncApexClient;

    let node = Node::start();
    let without_runtime = AsyncApexClient::new(&node.address, patient());
    assert_eq!(without_runtime.unwrap_err().code(), "BAD_ARGUMENT");
    runtime().block_on(async {
        let client = AsyncApexClient::new(&node.address, patient()).unwrap();
        let spawn =
            |client: AsyncApexClient| tokio::spawn(async move { client.increment("n", 1).await });
        let tasks: Vec<_> = (0..400).map(|_| spawn(client.clone())).collect();
        check_large(client.pipeline(&large_commands()).await);
        for task in tasks {
            task.await.unwrap().unwrap();
        }
        assert_eq!(client.get("n").await, Ok(Some("400".into())));
        client.close().await;
    });
}

#[cfg(feature = "tokio")]
#[test]
fn a_client_outlives_its_runtime_and_names_one_that_is_idle() {
    let node = Node::start();

    let create = || async { apex_kv::AsyncApexClient::new(&node.address, patient()).unwrap() };
    let client = runtime().block_on(create());
    for sum in 1..=3 {
        assert_eq!(runtime().block_on(client.increment("n", 1)), Ok(sum));
    }
    runtime().block_on(client.close());
    assert_eq!(runtime().block_on(client.get("n")).unwrap_err().code(), "CLOSED");

    let idle = runtime();
    let client = idle.block_on(create());
    idle.block_on(client.ping()).unwrap();
    let hasty = client.with_timeout(Duration::from_millis(20));
    let error = runtime().block_on(hasty.increment("n", 1)).unwrap_err();
    assert!(error.message().contains("runtime"), "{error}");
    assert_eq!(idle.block_on(client.increment("n", 1)), Ok(4));
    runtime().block_on(client.close());
}

#[test]
fn dropping_a_lease_releases_it() {
    let node = Node::start();
    let client = ApexClient::new(&node.address, patient()).unwrap();
    let options = LeaseOptions { ttl: Duration::MAX, ..LeaseOptions::default() };
    let lease = client.stale().lock("lock", &options).unwrap();
    assert_eq!(lease.ended_within(Duration::ZERO), None);
    drop(lease);
    assert_eq!(client.holder("lock"), Ok(None));
    #[cfg(feature = "tokio")]
    runtime().block_on(async {
        let client = apex_kv::AsyncApexClient::new(&node.address, patient()).unwrap();
        let first = client.lock("lock", &options).await.unwrap().token();
        assert!(client.lock("lock", &options).await.unwrap().token() > first);
    });
}

#[test]
fn an_expiry_of_zero_is_refused() {
    let node = Node::start();
    let rows = ApexClient::new(&node.address, patient()).unwrap().pipeline(&[
        Command::put_ttl("k", "v", Duration::ZERO),
        Command::put_until("k", "v", UNIX_EPOCH),
        Command::expire("k", Duration::ZERO),
    ]);
    let codes: Vec<_> = rows.iter().map(|row| row.as_ref().map_err(|it| it.code())).collect();
    assert_eq!(codes, [Err("BAD_ARGUMENT"); 3]);
}

#[cfg(unix)]
#[test]
#[allow(unsafe_code)]
fn a_forked_child_leaves_its_parents_session_alone() {
    unsafe extern "C" {
        fn fork() -> i32;
        fn waitpid(pid: i32, status: &mut i32, options: i32) -> i32;
        safe fn alarm(seconds: u32) -> u32;
        safe fn _exit(status: i32) -> !;
    }
    let node = Node::start();
    let client = ApexClient::new(&node.address, patient()).unwrap();
    assert_eq!(client.increment("n", 1), Ok(1));
    // SAFETY: the child only allocates, which the C library allows after a fork, and then exits.
    let child = unsafe { fork() };
    if child == 0 {
        alarm(20);
        let refused = client.increment("n", 10).is_err_and(|it| it.message().contains("fork"));
        client.close();
        drop(client);
        _exit(i32::from(!refused));
    }
    let mut status = -1;
    // SAFETY: `status` is a valid place to write to.
    unsafe { waitpid(child, &mut status, 0) };
    assert_eq!((status, client.increment("n", 100)), (0, Ok(101)));
}
