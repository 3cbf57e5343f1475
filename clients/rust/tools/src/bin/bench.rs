//! Usage: bench apex|redis HOST:PORT get|put DEPTH SECONDS
//!
//! Sends DEPTH requests, waits for all of them, and repeats. Both blocking clients use their pipeline.

use std::error::Error;
use std::time::Instant;

use apex_kv::{ApexClient, Command};

type Result<T> = std::result::Result<T, Box<dyn Error>>;
/// Takes whether to write, and the keys.
type Batch = Box<dyn FnMut(bool, &[String]) -> Result<()>>;

const VALUE: &[u8] = &[b'v'; 100];

fn apex(address: &str) -> Result<Batch> {
    let client = ApexClient::connect(address)?;
    Ok(Box::new(move |put, keys| {
        let command = |key| if put { Command::put(key, VALUE) } else { Command::get(key) };
        for row in client.pipeline(&keys.iter().map(command).collect::<Vec<_>>()) {
            row?;
        }
        Ok(())
    }))
}

fn redis(address: &str) -> Result<Batch> {
    let mut connection = redis::Client::open(format!("redis://{address}"))?.get_connection()?;
    Ok(Box::new(move |put, keys| {
        let mut pipeline = redis::pipe();
        for key in keys {
            if put {
                pipeline.set(key, VALUE)
            } else {
                pipeline.get(key)
            };
        }
        pipeline.query::<Vec<redis::Value>>(&mut connection)?;
        Ok(())
    }))
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [store, address, operation, depth, seconds] = arguments.as_slice() else {
        return Err("usage: bench apex|redis HOST:PORT get|put DEPTH SECONDS".into());
    };
    let (depth, seconds): (usize, f64) = (depth.parse()?, seconds.parse()?);
    let mut run = if store == "redis" { redis(address)? } else { apex(address)? };
    let keys: Vec<_> = (0..1000 + depth).map(|index| format!("key:{}", index % 1000)).collect();
    run(true, &keys[..1000])?;
    let (mut done, start) = (0, Instant::now());
    while start.elapsed().as_secs_f64() < seconds {
        run(operation == "put", &keys[done % 1000..][..depth])?;
        done += depth;
    }
    println!("{{\"opsPerSecond\":{:.0}}}", done as f64 / start.elapsed().as_secs_f64());
    Ok(())
}
