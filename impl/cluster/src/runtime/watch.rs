//! A watch channel that wakes its receivers in order. tokio's spreads them over queues at random, so runs would not repeat.

use std::cell::{Cell, Ref, RefCell};
use std::rc::Rc;

use openraft_rt::watch::{RecvError, SendError};
use openraft_rt::{WatchReceiver, WatchSender};
use tokio::sync::Notify;

pub(crate) struct Watch;

struct Channel<T> {
    value: RefCell<T>,
    version: Cell<u64>,
    senders: Cell<usize>,
    changed: Notify,
}

pub(crate) struct Sender<T>(Rc<Channel<T>>);

pub(crate) struct Receiver<T> {
    channel: Rc<Channel<T>>,
    seen: u64,
}

impl openraft_rt::Watch for Watch {
    type Sender<T> = Sender<T>;
    type Receiver<T> = Receiver<T>;
    type Ref<'a, T: 'a> = Ref<'a, T>;

    fn channel<T>(value: T) -> (Sender<T>, Receiver<T>) {
        let sender = Sender(Rc::new(Channel {
            value: RefCell::new(value),
            version: Cell::new(0),
            senders: Cell::new(1),
            changed: Notify::new(),
        }));
        let receiver = sender.subscribe();
        (sender, receiver)
    }
}

impl<T> WatchSender<Watch, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        if Rc::strong_count(&self.0) == self.0.senders.get() {
            return Err(SendError(value));
        }
        self.send_if_modified(|old| {
            *old = value;
            true
        });
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        let is_modified = modify(&mut self.0.value.borrow_mut());
        if is_modified {
            self.0.version.update(|it| it + 1);
            self.0.changed.notify_waiters();
        }
        is_modified
    }

    fn borrow_watched(&self) -> Ref<'_, T> {
        self.0.value.borrow()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver {
            channel: self.0.clone(),
            seen: self.0.version.get(),
        }
    }
}

impl<T> WatchReceiver<Watch, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        while self.seen == self.channel.version.get() {
            if self.channel.senders.get() == 0 {
                return Err(RecvError(()));
            }
            self.channel.changed.notified().await;
        }
        self.seen = self.channel.version.get();
        Ok(())
    }

    fn borrow_watched(&self) -> Ref<'_, T> {
        self.channel.value.borrow()
    }

    fn borrow_and_update(&mut self) -> Ref<'_, T> {
        self.seen = self.channel.version.get();
        self.channel.value.borrow()
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        self.0.senders.update(|it| it + 1);
        Self(self.0.clone())
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        self.0.senders.update(|it| it - 1);
        if self.0.senders.get() == 0 {
            self.0.changed.notify_waiters();
        }
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self {
            channel: self.channel.clone(),
            seen: self.seen,
        }
    }
}
