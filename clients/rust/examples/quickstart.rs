//! Usage: cargo run -- [HOST:PORT,...]

use apex_kv::{ApexClient, LeaseOptions};

fn main() -> apex_kv::Result<()> {
    let addresses = std::env::args().nth(1).unwrap_or("127.0.0.1:7001".into());
    let client = ApexClient::connect(&addresses)?;

    client.put("greeting", "hello")?;
    println!("{}", client.get("greeting")?.unwrap_or_default());

    // Applied exactly once, even if the leader fails during the call.
    println!("visits: {}", client.increment("visits", 1)?);

    // A lock that renews itself, and a write that takes effect only while we hold it.
    let lock = client.lock("lock", &LeaseOptions::default())?;
    lock.put("report", "ready")?;
    println!("written with the token {}", lock.token());
    Ok(()) // Dropping the lock releases it.
}
