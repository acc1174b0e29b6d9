//! tokio's channels and mutex behind openraft's traits. They need no tokio runtime, and wake their waiters in order.

use openraft_rt::{
    Mpsc, MpscReceiver, MpscSender, MpscWeakSender, Oneshot, OneshotSender, SendError, TryRecvError,
};
use tokio::sync::{Mutex, MutexGuard, mpsc, oneshot};

pub(crate) struct Channels;

/// Lets this package implement openraft's traits for tokio's types.
#[derive(Clone)]
pub(crate) struct Wrapped<T>(T);

impl Mpsc for Channels {
    type Sender<T> = Wrapped<mpsc::Sender<T>>;
    type Receiver<T> = Wrapped<mpsc::Receiver<T>>;
    type WeakSender<T> = Wrapped<mpsc::WeakSender<T>>;

    fn channel<T>(capacity: usize) -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = mpsc::channel(capacity);
        (Wrapped(sender), Wrapped(receiver))
    }
}

impl<T> MpscSender<Channels, T> for Wrapped<mpsc::Sender<T>> {
    async fn send(&self, value: T) -> Result<(), SendError<T>> {
        self.0
            .send(value)
            .await
            .map_err(|unsent| SendError(unsent.0))
    }

    fn downgrade(&self) -> Wrapped<mpsc::WeakSender<T>> {
        Wrapped(self.0.downgrade())
    }
}

impl<T> MpscWeakSender<Channels, T> for Wrapped<mpsc::WeakSender<T>> {
    fn upgrade(&self) -> Option<Wrapped<mpsc::Sender<T>>> {
        self.0.upgrade().map(Wrapped)
    }
}

impl<T> MpscReceiver<T> for Wrapped<mpsc::Receiver<T>> {
    async fn recv(&mut self) -> Option<T> {
        self.0.recv().await
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        self.0.try_recv().map_err(|_| match self.0.is_closed() {
            true => TryRecvError::Disconnected,
            false => TryRecvError::Empty,
        })
    }
}

impl Oneshot for Channels {
    type Sender<T> = Wrapped<oneshot::Sender<T>>;
    type Receiver<T> = oneshot::Receiver<T>;
    type ReceiverError = oneshot::error::RecvError;

    fn channel<T>() -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Wrapped(sender), receiver)
    }
}

impl<T> OneshotSender<T> for Wrapped<oneshot::Sender<T>> {
    fn send(self, value: T) -> Result<(), T> {
        self.0.send(value)
    }
}

impl<T: 'static> openraft_rt::Mutex<T> for Wrapped<Mutex<T>> {
    type Guard<'a> = MutexGuard<'a, T>;

    fn new(value: T) -> Self {
        Self(Mutex::new(value))
    }

    async fn lock(&self) -> Self::Guard<'_> {
        self.0.lock().await
    }
}
