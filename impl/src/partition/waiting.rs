//! Responses that wait for the high watermark, in data partitions and group coordinators.

use im::OrdMap;

use crate::types::{Offset, RequestId};

/// Responses, each with the offset that the high watermark must reach.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Waiting<A> {
    answers: OrdMap<(Offset, RequestId), A>,
}

impl<A> Default for Waiting<A> {
    fn default() -> Self {
        Self {
            answers: OrdMap::new(),
        }
    }
}

impl<A: Clone> Waiting<A> {
    /// Keeps a response until then.
    pub(crate) fn insert(&mut self, reached: Offset, request: RequestId, response: A) {
        self.answers.insert((reached, request), response);
    }

    /// Every response, by the offset that it waits for.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Offset, RequestId, &A)> {
        self.answers
            .iter()
            .map(|((reached, request), response)| (*reached, *request, response))
    }

    /// Takes the responses that need wait no longer, in order.
    pub(crate) fn take_reached(&mut self, high_watermark: Offset) -> Vec<(RequestId, A)> {
        let mut taken = Vec::new();
        while let Some((key, response)) = self.answers.get_min()
            && key.0 <= high_watermark
        {
            let (key, response) = (*key, response.clone());
            self.answers.remove(&key);
            taken.push((key.1, response));
        }
        taken
    }

    /// Takes the responses that wait for truncated records, in order.
    pub(crate) fn take_beyond(&mut self, log_end: Offset) -> Vec<(RequestId, A)> {
        let mut taken = Vec::new();
        while let Some((key, response)) = self.answers.get_max()
            && key.0 > log_end
        {
            let (key, response) = (*key, response.clone());
            self.answers.remove(&key);
            taken.push((key.1, response));
        }
        taken.reverse();
        taken
    }

    /// Takes every response, in order.
    pub(crate) fn take_all(&mut self) -> Vec<(RequestId, A)> {
        self.take_reached(Offset::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::Waiting;
    use crate::types::{Offset, RequestId};

    #[test]
    fn waiting_requests_are_taken_in_order_from_either_end() {
        let mut waiting = Waiting::default();
        for (reached, request) in [(5, 1), (3, 2), (3, 1), (9, 4), (7, 3)] {
            waiting.insert(Offset::new(reached), RequestId(request), reached);
        }
        let requests = |taken: Vec<(RequestId, i64)>| {
            let requests = taken.into_iter().map(|(request, _)| request.0);
            requests.collect::<Vec<_>>()
        };
        assert_eq!(requests(waiting.take_reached(Offset::new(3))), [1, 2]);
        assert_eq!(requests(waiting.take_beyond(Offset::new(5))), [3, 4]);
        assert_eq!(waiting.iter().count(), 1);
        assert_eq!(requests(waiting.take_all()), [1]);
    }
}
