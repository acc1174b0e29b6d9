//! The run-time switches. This file becomes the module `fencepost::mutant` of the instrumented copy.
//!
//! `FENCEPOST_MUTANTS` lists the numbers of the enabled mutants. For every mutant, enabled or not, the file
//! `FENCEPOST_MUTANT_LOG` gets a line when its site is first reached, and another when the mutant first computes a different result there.

use std::io::Write;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

/// The environment variable that enables mutants.
pub const VARIABLE: &str = "FENCEPOST_MUTANTS";
/// The environment variable that names that file. Tests discard the output of the brokers that they start.
pub const LOG: &str = "FENCEPOST_MUTANT_LOG";
/// Precedes the number of a mutant whose site was reached.
pub const REACHED: &str = "mutant-reached ";
/// Precedes the number of a mutant whose result differed.
pub const DIFFERED: &str = "mutant-differed ";
/// The largest sample.
pub const CAPACITY: usize = 4096;

static ENABLED: LazyLock<[bool; CAPACITY]> = LazyLock::new(|| {
    let mut enabled = [false; CAPACITY];
    for number in std::env::var(VARIABLE)
        .unwrap_or_default()
        .split_whitespace()
    {
        enabled[number.parse::<usize>().expect("a mutant's number")] = true;
    }
    enabled
});
static REPORTED: [[AtomicBool; 2]; CAPACITY] =
    [const { [AtomicBool::new(false), AtomicBool::new(false)] }; CAPACITY];

/// Returns whether the mutant changes this evaluation.
fn applies(mutant: usize, differs: bool) -> bool {
    let reported = &REPORTED[mutant][usize::from(differs)];
    if !reported.load(Relaxed) {
        reported.store(true, Relaxed);
        let line = format!("{}{mutant}\n", if differs { DIFFERED } else { REACHED });
        if let Some(path) = std::env::var_os(LOG) {
            let log = std::fs::File::options().append(true).open(path);
            let _ = log.and_then(|mut log| log.write_all(line.as_bytes()));
        }
    }
    differs && ENABLED[mutant]
}

/// Whether the mutant is enabled.
pub fn on(mutant: usize) -> bool {
    applies(mutant, true)
}

/// Replaces a condition with a constant.
pub fn force(mutant: usize, condition: bool, constant: bool) -> bool {
    condition ^ applies(mutant, condition != constant)
}

/// `a < b`, or `a <= b`.
pub fn lt<A: PartialOrd<B> + ?Sized, B: ?Sized>(mutant: usize, a: &A, b: &B) -> bool {
    force(mutant, a < b, a <= b)
}

/// `a <= b`, or `a < b`.
pub fn le<A: PartialOrd<B> + ?Sized, B: ?Sized>(mutant: usize, a: &A, b: &B) -> bool {
    force(mutant, a <= b, a < b)
}

/// `a > b`, or `a >= b`.
pub fn gt<A: PartialOrd<B> + ?Sized, B: ?Sized>(mutant: usize, a: &A, b: &B) -> bool {
    force(mutant, a > b, a >= b)
}

/// `a >= b`, or `a > b`.
pub fn ge<A: PartialOrd<B> + ?Sized, B: ?Sized>(mutant: usize, a: &A, b: &B) -> bool {
    force(mutant, a >= b, a > b)
}

/// The minimum, or the maximum.
pub fn min<T: PartialOrd>(mutant: usize, a: T, b: T) -> T {
    if (a <= b) ^ applies(mutant, a != b) {
        a
    } else {
        b
    }
}

/// The maximum, or the minimum.
pub fn max<T: PartialOrd>(mutant: usize, a: T, b: T) -> T {
    if (a > b) ^ applies(mutant, a != b) {
        a
    } else {
        b
    }
}

/// A sum, or one less.
pub fn sum<T: Step>(mutant: usize, value: T) -> T {
    if on(mutant) { value.previous() } else { value }
}

/// A difference, or one more.
pub fn difference<T: Step>(mutant: usize, value: T) -> T {
    if on(mutant) { value.next() } else { value }
}

/// A value that can be off by one.
pub trait Step {
    /// One more.
    fn next(self) -> Self;
    /// One less.
    fn previous(self) -> Self;
}

macro_rules! steps {
    ($one:expr => $($type:ty),+) => {$(
        impl Step for $type {
            fn next(self) -> Self {
                self.saturating_add($one)
            }

            fn previous(self) -> Self {
                self.saturating_sub($one)
            }
        }
    )+};
}

steps!(1 => i8, i16, i32, i64, i128, isize, u8, u16, u32, u64, u128, usize);
steps!(Duration::from_millis(1) => Duration);
