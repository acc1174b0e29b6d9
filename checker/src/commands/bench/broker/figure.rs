//! A standalone measurement, such as restart time.

use std::collections::BTreeMap;

use serde::Serialize;

use super::measured::Broker;
use super::statistics::median;

/// A measurement of one broker.
#[derive(Clone, Debug, Serialize)]
pub struct Figure {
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
    pub fn of(broker: &Broker, name: impl Into<String>, value: f64, unit: &'static str) -> Self {
        Self::sampled(broker, name, vec![value], unit)
    }

    pub fn sampled(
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

    pub fn add_sample(&mut self, value: f64) {
        self.samples.push(value);
        self.value = median(&self.samples).unwrap_or(value);
    }

    /// Its name among the ratios.
    pub fn key(&self) -> String {
        format!("{}_{}", self.fsync, self.name)
    }
}

/// Fencepost's value divided by the other broker's, for each measurement that both have.
pub fn ratios(figures: &[Figure]) -> BTreeMap<String, f64> {
    let (ours, others): (Vec<&Figure>, Vec<&Figure>) =
        figures.iter().partition(|it| it.broker == "fencepost");
    let ratio = |own: &&Figure| {
        let other = others.iter().find(|it| it.key() == own.key())?;
        (other.value > 0.0).then(|| (own.key(), own.value / other.value))
    };
    ours.iter().filter_map(ratio).collect()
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
}
