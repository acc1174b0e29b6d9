//! Remembers the address of each counterexample that a page has searched for.

use fencepost_model::exit::Failure;
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub(crate) struct Found {
    addresses: Mutex<HashMap<String, String>>,
    /// Admits one search at a time, because each may take gigabytes of memory.
    searching: Mutex<()>,
}

impl Found {
    /// The address that `search` finds, which is remembered under `key`. A remembered address does not wait for another search.
    pub(crate) fn get_or_search(
        &self,
        key: String,
        search: impl FnOnce() -> Result<String, Failure>,
    ) -> Result<String, Failure> {
        if let Some(address) = lock(&self.addresses).get(&key) {
            return Ok(address.clone());
        }
        let _turn = lock(&self.searching);
        // The user may have reloaded the page while its first search was running.
        if let Some(address) = lock(&self.addresses).get(&key) {
            return Ok(address.clone());
        }
        let address = search()?;
        lock(&self.addresses).insert(key, address.clone());
        Ok(address)
    }
}

/// A search that has panicked must not stop later pages.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;
    use std::thread;
    use std::time::Duration;

    #[test]
    fn a_remembered_address_is_returned_during_another_search() {
        let found = &Found::default();
        let first = found.get_or_search("known".into(), || Ok("/first".into()));
        assert_eq!(first.unwrap(), "/first");
        thread::scope(|scope| {
            let (sender, receiver) = mpsc::channel();
            let during = found.get_or_search("other".into(), || {
                let again = || Ok("/again".into());
                scope.spawn(move || sender.send(found.get_or_search("known".into(), again).ok()));
                let answer = receiver.recv_timeout(Duration::from_secs(30));
                Ok(answer.expect("an answer in time").expect("an address"))
            });
            assert_eq!(during.unwrap(), "/first");
        });
    }
}
