//! Usage: cargo run -- [HOST:PORT,...]

use std::time::Duration;

use apex_kv::{ApexClient, Command, Condition, Transaction};

fn main() -> apex_kv::Result<()> {
    let addresses = std::env::args().nth(1).unwrap_or("127.0.0.1:7001".into());
    let client = ApexClient::connect(&addresses)?;

    client.put("greeting", "hello")?;
    println!("{}", client.get("greeting")?.unwrap_or_default());

    // Applied exactly once, even if the leader fails during the call.
    println!("visits: {}", client.increment("visits", 1)?);

    // A lock that expires after 10 s, and a write that happens only while we hold it.
    let ttl = Some(Duration::from_secs(10));
    if let Some(revision) = client.put_if("lock", "me", Condition::Absent, ttl)? {
        let write = Transaction::new()
            .when("lock", Condition::Revision(revision))
            .then(Command::put("report", "ready"))
            .then(Command::delete("lock"));
        let done = client.transaction(&write)?;
        // `succeeded` says only that the conditions held. Each command has its own result.
        for row in done.rows {
            row?;
        }
        println!("written: {}", done.succeeded);
    }
    Ok(())
}
