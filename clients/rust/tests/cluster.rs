//! Against the test server. `.cargo/config.toml` names the program.

use std::error::Error;
use std::time::Duration;

use apex_kv::testing::{ClusterOptions, Fault, TestCluster, each_seed};
use apex_kv::{ApexClient, Command, LeaseOptions, Transaction};

const HOUR: Duration = Duration::from_secs(3600);

#[test]
fn example() -> Result<(), Box<dyn Error>> {
    let cluster = TestCluster::start(&ClusterOptions::default())?;
    let client = ApexClient::connect(cluster.address())?;

    let lock = client.lock("lock", &LeaseOptions { ttl: HOUR, ..LeaseOptions::default() })?;
    cluster.advance(HOUR)?;
    assert_eq!(lock.put("report", "late").unwrap_err().code(), "LEASE_LOST");

    cluster.next_write(Fault::LoseAnswer)?;
    assert_eq!(client.increment("visits", 1)?, 1);

    cluster.next_write(Fault::LoseLeader)?;
    let debit = Transaction::new().then(Command::increment("from", -3));
    client.transaction(&debit.then(Command::increment("to", 3)))?;
    let values = client.get_many(&["visits", "from", "to"])?;
    assert_eq!(values, ["1", "-3", "3"].map(|value| Some(value.to_string())));
    Ok(())
}

#[test]
fn counts_once_under_faults() -> Result<(), Box<dyn Error>> {
    each_seed(3, &ClusterOptions::default(), |cluster| {
        let client = ApexClient::connect(cluster.address())?;
        cluster.next_with("visits", Fault::Refuse)?;
        for count in 1..=20 {
            assert_eq!(client.increment("visits", 1)?, count);
        }
        Ok(())
    })
}
