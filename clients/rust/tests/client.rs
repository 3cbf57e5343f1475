//! Against a real node: what the corpus cannot reach through the driver.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, BufReader};
use std::process::{self, Child, Stdio};
use std::sync::LazyLock;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use apex_kv::{
    Access, ApexClient, Command, Condition, Delivery, Flag, LeaseOptions, Message, Options, Result,
    Row, Transaction,
};

/// Serves until its input ends, as it does with this process.
const SERVE: &str = r#"folder=$(mktemp -d)
    ../../build/kv serve --port "$0" --wal-dir "$folder" &
    exec >&-; read -r _; kill -s KILL $!; wait; rm -r "$folder""#;

/// One node for all tests. It exits if one of its ports is taken, and then we try others.
static NODE: LazyLock<(String, Child)> = LazyLock::new(|| {
    (0..10).find_map(|_| start_node()).expect("no node started: run `npm ci` in the repository")
});

fn start_node() -> Option<(String, Child)> {
    let port = (10_000 + RandomState::new().hash_one(()) % 7_000).to_string();
    let mut shell = process::Command::new("sh");
    shell.args(["-c", SERVE, &port]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut node = shell.spawn().ok()?;
    let mut log = BufReader::new(node.stdout.take()?);
    (&mut log).lines().find(|line| line.as_ref().unwrap().contains("\"node.cluster\""))?.ok()?;
    thread::spawn(move || io::copy(&mut log, &mut io::sink()));
    Some((format!("127.0.0.1:{port}"), node))
}

/// Each test has a database of its own.
fn blocking(database: u8) -> ApexClient {
    ApexClient::new(&NODE.0, patient()).unwrap().with_db(database).unwrap()
}

#[cfg(feature = "tokio")]
fn asynchronous(database: u8) -> apex_kv::AsyncApexClient {
    apex_kv::AsyncApexClient::new(&NODE.0, patient()).unwrap().with_db(database).unwrap()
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
    let client = blocking(0);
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
        (Command::increment_float("f", 1e-7), "0.0000001"),
        (Command::count(), "2"),
    ]
    .into_iter()
    .unzip();
    let transaction = commands.into_iter().fold(Transaction::new(), Transaction::then);
    let done = blocking(1).transaction(&transaction).unwrap();
    let seen = done.rows.into_iter().map(|row| match row {
        Ok(Row { value: Some(value), .. }) => String::from_utf8(value).unwrap(),
        Ok(row) => format!("{:?}", row.status),
        Err(error) => error.code().into(),
    });
    assert_eq!(seen.collect::<Vec<_>>(), expected);
}

#[test]
fn threads_share_a_client_that_reads_while_it_writes() {
    let client = blocking(2);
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

    let without_runtime = AsyncApexClient::new(&NODE.0, patient());
    assert_eq!(without_runtime.unwrap_err().code(), "BAD_ARGUMENT");
    runtime().block_on(async {
        let client = asynchronous(3);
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
    let create = || async { asynchronous(4) };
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
    let client = blocking(5);
    let options = LeaseOptions { ttl: Duration::MAX, ..LeaseOptions::default() };
    let lease = client.stale().lock("lock", &options).unwrap();
    assert_eq!(lease.ended_within(Duration::ZERO), None);
    drop(lease);
    assert_eq!(client.holder("lock"), Ok(None));
    #[cfg(feature = "tokio")]
    runtime().block_on(async {
        let client = asynchronous(5);
        let first = client.lock("lock", &options).await.unwrap().token();
        assert!(client.lock("lock", &options).await.unwrap().token() > first);
    });
}

#[test]
fn an_expiry_of_zero_is_refused() {
    let rows = blocking(6).pipeline(&[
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
    let client = blocking(7);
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
