//! The thread-local switch of the patched copy. `src/switch.rs` appends `Fault` and `COUNT`.

use std::cell::RefCell;
use std::sync::OnceLock;

/// The position of each active fault in the argument of [`set`].
type Positions = [Option<u16>; COUNT];

thread_local! {
    static ACTIVE: RefCell<Positions> = RefCell::new(positions(INITIAL.get().copied()));
}

/// The fault that every thread of this process starts with.
pub static INITIAL: OnceLock<Fault> = OnceLock::new();

fn positions(faults: impl IntoIterator<Item = Fault>) -> Positions {
    let mut positions = [None; COUNT];
    for (position, fault) in (0..).zip(faults) {
        positions[fault as usize] = Some(position);
    }
    positions
}

/// Activates exactly these faults on this thread. If several change one function, the first applies there.
pub fn set(faults: impl IntoIterator<Item = Fault>) {
    ACTIVE.set(positions(faults));
}

/// Selects the active one of a function's faults.
pub fn among(faults: &[Fault]) -> Option<Fault> {
    ACTIVE.with_borrow(|active| {
        let position = |fault: &Fault| active[*fault as usize];
        let active = faults.iter().copied().filter(|it| position(it).is_some());
        active.min_by_key(position)
    })
}
