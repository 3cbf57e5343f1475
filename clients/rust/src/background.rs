//! What mirrors and leases need from threads or from Tokio, under the same names.

pub mod blocking {
    use std::sync::{Condvar, Mutex, PoisonError};
    use std::thread;
    pub use std::thread::sleep;
    use std::time::Duration;

    use crate::pool::lock;
    use crate::{Error, Result};

    pub fn spawn<T: Send + 'static>(state: T, work: fn(T)) -> Result<()> {
        match thread::Builder::new().name("apex-kv".into()).spawn(move || work(state)) {
            Ok(_) => Ok(()),
            Err(error) => {
                Err(Error::not_applied("OVERLOADED", format!("cannot start a thread: {error}")))
            }
        }
    }

    /// The work of a `drop`.
    pub fn finish<T>(state: T, work: fn(T)) {
        work(state);
    }

    #[derive(Default)]
    pub struct Flag(Mutex<bool>, Condvar);

    impl Flag {
        pub fn set(&self, is_set: bool) {
            *lock(&self.0) = is_set;
            self.1.notify_all();
        }

        /// Whether it is set, after at most this time.
        pub fn wait(&self, timeout: Duration) -> bool {
            let waited = self.1.wait_timeout_while(lock(&self.0), timeout, |is_set| !*is_set);
            *waited.unwrap_or_else(PoisonError::into_inner).0
        }
    }
}

#[cfg(feature = "tokio")]
pub mod asynchronous {
    use std::time::Duration;

    use tokio::runtime::Handle;
    use tokio::sync::watch;
    pub use tokio::time::sleep;

    use crate::{Error, Result};

    pub fn spawn<T, F: Future<Output = ()> + Send + 'static>(
        state: T,
        work: fn(T) -> F,
    ) -> Result<()> {
        let runtime =
            Handle::try_current().map_err(|error| Error::bad_argument(error.to_string()))?;
        runtime.spawn(work(state));
        Ok(())
    }

    /// The work of a `drop`. Without a runtime it is left undone.
    pub fn finish<T, F: Future<Output = ()> + Send + 'static>(state: T, work: fn(T) -> F) {
        let _ = spawn(state, work);
    }

    pub struct Flag(watch::Sender<bool>);

    impl Default for Flag {
        fn default() -> Self {
            Self(watch::Sender::new(false))
        }
    }

    impl Flag {
        pub fn set(&self, is_set: bool) {
            self.0.send_replace(is_set);
        }

        /// Whether it is set, after at most this time.
        pub async fn wait(&self, timeout: Duration) -> bool {
            tokio::time::timeout(timeout, self.0.subscribe().wait_for(|is_set| *is_set))
                .await
                .is_ok()
        }
    }
}
