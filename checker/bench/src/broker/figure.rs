//! A standalone measurement, such as restart time.

use std::collections::BTreeMap;

use serde::Serialize;

use super::measured::{Broker, FENCEPOST, KAFKA, KAFKA_TUNED};
use super::row::{Better, ratio};
use super::statistics::median;

/// A measurement of one broker.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Figure {
    pub broker: &'static str,
    pub fsync: &'static str,
    /// As in `produce_100b_none`.
    pub name: String,
    pub value: f64,
    pub unit: &'static str,
    /// The values of which `value` is the median.
    pub samples: Vec<f64>,
}

impl Figure {
    /// A measurement of this broker.
    pub(super) fn of(
        broker: &Broker,
        name: impl Into<String>,
        value: f64,
        unit: &'static str,
    ) -> Self {
        Self::sampled(broker, name, vec![value], unit)
    }

    pub(super) fn sampled(
        broker: &Broker,
        name: impl Into<String>,
        samples: Vec<f64>,
        unit: &'static str,
    ) -> Self {
        Self {
            broker: broker.name(),
            fsync: broker.fsync().name(),
            name: name.into(),
            value: median(&samples).unwrap_or(0.0),
            unit,
            samples,
        }
    }

    pub(super) fn add_sample(&mut self, value: f64) {
        self.samples.push(value);
        self.value = median(&self.samples).unwrap_or(value);
    }

    /// Its name among the ratios.
    pub(super) fn key(&self) -> String {
        format!("{}_{}", self.fsync, self.name)
    }

    /// The same measurement of another broker.
    pub(super) fn on<'a>(&self, broker: &str, figures: &'a [Self]) -> Option<&'a Self> {
        figures
            .iter()
            .find(|it| it.broker == broker && it.key() == self.key())
    }
}

/// Adds each new figure as a sample of the same measurement, or as the first of its kind.
pub(super) fn add_samples(figures: &mut Vec<Figure>, new: impl IntoIterator<Item = Figure>) {
    for new in new {
        match figures
            .iter_mut()
            .find(|it| it.broker == new.broker && it.name == new.name)
        {
            Some(figure) => figure.add_sample(new.value),
            None => figures.push(new),
        }
    }
}

/// Fencepost's value divided by Kafka's, for each measurement that both have. The prefixes are those of [`super::row::ratios`].
pub(super) fn ratios(figures: &[Figure]) -> BTreeMap<String, f64> {
    let mut ratios = BTreeMap::new();
    for own in figures.iter().filter(|it| it.broker == FENCEPOST) {
        let values = [FENCEPOST, KAFKA, KAFKA_TUNED]
            .map(|broker| (broker, own.on(broker, figures).map(|it| it.value)));
        let better: Better = if own.unit.ends_with("/s") {
            f64::max
        } else {
            f64::min
        };
        let mut rivals = vec![("", &[KAFKA][..])];
        if own.on(KAFKA_TUNED, figures).is_some() {
            rivals.extend([
                ("tuned_", &[KAFKA_TUNED][..]),
                ("best_", &[KAFKA, KAFKA_TUNED]),
            ]);
        }
        for (prefix, rivals) in rivals {
            ratios.extend(
                ratio(&values, rivals, better).map(|it| (format!("{prefix}{}", own.key()), it)),
            );
        }
    }
    ratios
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_compare_matching_measurements_of_both_brokers() {
        let figure = |broker, fsync, value| Figure {
            broker,
            fsync,
            name: "restart".to_owned(),
            value,
            unit: "ms",
            samples: vec![value],
        };
        let figures = [
            figure("fencepost", "never", 100.0),
            figure("kafka", "never", 4000.0),
            figure("fencepost", "group", 100.0),
        ];
        let expected = BTreeMap::from([("never_restart".to_owned(), 0.025)]);
        assert_eq!(ratios(&figures), expected);
    }

    #[test]
    fn the_better_kafka_has_the_higher_rate_or_the_lower_cost() {
        for (unit, best) in [("records/s", 0.25), ("ns/record", 0.5)] {
            let figures =
                [(FENCEPOST, 1.0), (KAFKA_TUNED, 4.0), (KAFKA, 2.0)].map(|(broker, value)| {
                    Figure {
                        broker,
                        fsync: "never",
                        name: "x".to_owned(),
                        value,
                        unit,
                        samples: vec![value],
                    }
                });
            let expected = [
                ("never_x", 0.5),
                ("tuned_never_x", 0.25),
                ("best_never_x", best),
            ];
            assert_eq!(
                ratios(&figures),
                expected.map(|(key, it)| (key.to_owned(), it)).into()
            );
        }
    }
}
