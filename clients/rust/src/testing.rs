//! A simulated cluster for tests, with time travel and faults on demand. See
//! `docs/develop/testing.md`.
//!
//! It runs `kv test-server`. The variable `APEX_KV` names that program if it is not on the PATH,
//! and `APEX_TEST_SERVER` the address of a test server that already runs.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, thread};

/// How a [`TestCluster`] starts.
#[derive(Clone, Debug)]
pub struct ClusterOptions {
    /// Default: 3.
    pub nodes: u8,
    /// Default: 1.
    pub groups: u8,
    /// Default: 1.
    pub seed: u64,
    /// Those that the seed draws: `all`, `none`, or a list. Default: all in [`each_seed`], else none.
    pub faults: Option<String>,
    /// By default the clock is stopped.
    pub running_clock: bool,
}

impl Default for ClusterOptions {
    fn default() -> Self {
        Self { nodes: 3, groups: 1, seed: 1, faults: None, running_clock: false }
    }
}

/// What happens to a command.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// It runs, and its connection closes in place of the answer.
    LoseAnswer,
    /// Its connection closes before it arrives.
    LoseRequest,
    /// The leader crashes while the write is in its log, but not committed.
    LoseLeader,
    /// The lock that its connection holds ends just before it.
    ExpireLock,
    /// It is answered as by an overloaded node.
    Refuse,
    /// It is held back until the cluster's clock has moved on by so much.
    Delay(Duration),
}

/// Each control returns when its effect is complete. The node `None` is the leader.
///
/// Dropping it stops the server. During a panic, that prints the story.
#[derive(Debug)]
pub struct TestCluster {
    address: String,
    server: Option<Child>,
}

/// Runs `test` on an empty cluster for each seed from 1 to `count`, until it fails.
/// The variable `APEX_SEEDS` replaces the seeds.
pub fn each_seed<E: From<io::Error>>(
    count: u64,
    options: &ClusterOptions,
    mut test: impl FnMut(&TestCluster) -> Result<(), E>,
) -> Result<(), E> {
    let text = variable("APEX_SEEDS").unwrap_or_else(|| format!("1..{count}"));
    let (first, last) = text.split_once("..").unwrap_or((&text, &text));
    let seeds = match (first.parse(), last.parse()) {
        (Ok(first), Ok(last)) if first <= last => first..=last,
        _ => return Err(io::Error::other("seeds are such as 7 or 1..50").into()),
    };
    let cluster = TestCluster::start(options)?;
    let faults = options.faults.as_deref().unwrap_or("all");
    for seed in seeds {
        cluster.reset(&ClusterOptions { seed, faults: Some(faults.into()), ..*options })?;
        test(&cluster).inspect_err(|_| cluster.print_story())?;
    }
    Ok(())
}

impl TestCluster {
    /// Starts an empty cluster.
    pub fn start(options: &ClusterOptions) -> io::Result<Self> {
        let cluster = match variable("APEX_TEST_SERVER") {
            Some(address) => Self { address, server: None },
            None => Self::serve(options)?,
        };
        cluster.reset(options)?;
        Ok(cluster)
    }

    /// `127.0.0.1:PORT`, for all protocols.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Runs any control by its words, and returns the answer.
    pub fn control(&self, words: &[&str]) -> io::Result<String> {
        let mut request = format!("*{}\r\n$4\r\nTEST\r\n", words.len() + 1);
        for word in words {
            request += &format!("${}\r\n{word}\r\n", word.len());
        }
        let mut link = TcpStream::connect(&self.address)?;
        link.write_all(request.as_bytes())?;
        let (mut reply, mut head) = (BufReader::new(link), String::new());
        reply.read_line(&mut head)?;
        let Some(Ok(length)) = head.trim().strip_prefix('$').map(str::parse::<usize>) else {
            return Err(io::Error::other(format!("TEST {}: {}", words.join(" "), head.trim())));
        };
        let mut answer = vec![0; length + 2];
        reply.read_exact(&mut answer)?;
        answer.truncate(length);
        String::from_utf8(answer).map_err(io::Error::other)
    }

    /// The seed, and what clients and cluster have done since the last reset.
    pub fn story(&self) -> io::Result<String> {
        self.control(&["STORY"])
    }

    /// Makes the cluster empty. It keeps its numbers of nodes and groups.
    pub fn reset(&self, options: &ClusterOptions) -> io::Result<()> {
        let (seed, faults) =
            (options.seed.to_string(), options.faults.as_deref().unwrap_or("none"));
        let clock = if options.running_clock { "running" } else { "stopped" };
        self.run(&["RESET", "SEED", &seed, "FAULTS", faults, "CLOCK", clock])
    }

    /// Moves the cluster's clock on.
    pub fn advance(&self, by: Duration) -> io::Result<()> {
        self.run(&["ADVANCE", &by.as_millis().to_string()])
    }

    /// Crashes a node.
    pub fn stop(&self, node: Option<u8>) -> io::Result<()> {
        self.on_node("STOP", node)
    }

    /// Crashes a node, and starts it again.
    pub fn restart(&self, node: Option<u8>) -> io::Result<()> {
        self.on_node("RESTART", node)
    }

    /// Cuts a node off from the others.
    pub fn isolate(&self, node: Option<u8>) -> io::Result<()> {
        self.on_node("ISOLATE", node)
    }

    /// Starts all nodes that are stopped.
    pub fn start_nodes(&self) -> io::Result<()> {
        self.run(&["START"])
    }

    /// Closes the connections of all clients.
    pub fn close_connections(&self) -> io::Result<()> {
        self.run(&["CLOSE"])
    }

    /// Makes the nodes refuse writes that need more space.
    pub fn fill_disk(&self) -> io::Result<()> {
        self.run(&["FILL-DISK"])
    }

    /// Ends all faults, also those that the seed draws.
    pub fn heal(&self) -> io::Result<()> {
        self.run(&["HEAL"])
    }

    /// The next write meets the fault.
    pub fn next_write(&self, fault: Fault) -> io::Result<()> {
        self.order(fault, &[])
    }

    /// The next command that contains `text`, such as a name or a key, meets the fault.
    pub fn next_with(&self, text: &str, fault: Fault) -> io::Result<()> {
        self.order(fault, &["ON", text])
    }

    fn order(&self, fault: Fault, target: &[&str]) -> io::Result<()> {
        let words: &[&str] = match fault {
            Fault::LoseAnswer => &["LOSE-ANSWER"],
            Fault::LoseRequest => &["LOSE-REQUEST"],
            Fault::LoseLeader => &["LOSE-LEADER"],
            Fault::ExpireLock => &["EXPIRE-LOCK"],
            Fault::Refuse => &["REFUSE"],
            Fault::Delay(by) => &["DELAY", &by.as_millis().to_string()],
        };
        self.run(&[words, target].concat())
    }

    fn on_node(&self, name: &str, node: Option<u8>) -> io::Result<()> {
        match node {
            Some(node) => self.run(&[name, &node.to_string()]),
            None => self.run(&[name]),
        }
    }

    fn run(&self, words: &[&str]) -> io::Result<()> {
        self.control(words).map(drop)
    }

    fn print_story(&self) {
        let story = self.story().unwrap_or_else(|error| error.to_string());
        eprintln!("the story of the test cluster:\n{story}");
    }

    /// The server ends with its input, so it never outlives this process.
    fn serve(options: &ClusterOptions) -> io::Result<Self> {
        let program = variable("APEX_KV").unwrap_or_else(|| "kv".into());
        let mut server = Command::new(&program)
            .args(["test-server", "--port=0", "--until-eof"])
            .args([format!("--nodes={}", options.nodes), format!("--groups={}", options.groups)])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|error| {
                let advice = "install apex-kv, or set APEX_KV";
                io::Error::new(error.kind(), format!("cannot run {program}: {advice}: {error}"))
            })?;
        let line = server.stdout.take().and_then(|output| BufReader::new(output).lines().next());
        let mut cluster = Self { address: String::new(), server: Some(server) };
        match line.transpose()?.as_deref().and_then(|line| line.strip_prefix("listening on ")) {
            Some(address) => cluster.address = address.into(),
            None => return Err(io::Error::other(format!("{program} test-server did not start"))),
        }
        Ok(cluster)
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        if thread::panicking() {
            self.print_story();
        }
        if let Some(server) = &mut self.server {
            // It closes the input first. A failure would leave nothing to do.
            let _ = server.wait();
        }
    }
}

fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}
